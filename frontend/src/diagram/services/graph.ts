// Builds the boxes and arrows of the call graph, given which service groups are expanded. The groups come from
// sim/scenario/analysis/grouping.py.

import type { Call, Cause, Structure } from "../../data/protocol";

export interface Box {
  id: string;
  name: string;
  kind: string;
  place?: string;
  group?: number;
  closes?: number;
  names: string[];
  cells: number[];
  instances: string[];
  helpers: string[];
}

export interface Arrow {
  from: Box;
  to: Box;
  names: string[];
}

export type CallGraph = ReturnType<typeof buildGraph>;

// A source may have the same name as a service.
export const sourceKey = (name: string) => `source ${name}`;

// A box is a source, a service, or a collapsed `group` of `names`; it `closes` the expanded group named after it. An arrow
// holds all calls between two boxes. `boxOf` finds the box of a service, or of a source by its key.
export function buildGraph(structure: Structure, opened: Set<number>, cause: Cause | null | undefined) {
  const boxes = new Map<string | number, Box>();
  const boxOf = new Map<string, Box>();
  const nodes: { name: string; kind?: string; place?: string }[] = [...structure.sources, ...structure.columns];
  for (const { name, kind = "source", place } of nodes) {
    const own = kind === "source" ? sourceKey(name) : name;
    const around = groupsAround(structure, own);
    const group = around.findLast((at) => !opened.has(at));
    const key = group ?? own;
    if (!boxes.has(key)) {
      const first = group === undefined ? name : structure.groups[group].first;
      const closes = around.find((at) => (group === undefined || at < group) && structure.groups[at].first === first);
      const box = { id: `box ${boxes.size}`, name: first, kind: group === undefined ? kind : "group", place };
      boxes.set(key, { ...box, group, closes, names: [], cells: [], instances: [], helpers: [] });
    }
    boxes.get(key)!.names.push(name);
    boxOf.set(own, boxes.get(key)!);
  }
  structure.cells.forEach((cell, at) => {
    const { name, helpers = [] } = structure.columns[cell.column];
    const box = boxOf.get(name)!;
    box.cells.push(at);
    for (const instance of cell.instances) (helpers.includes(instance) ? box.helpers : box.instances).push(instance);
  });
  const { arrows, arrowOf } = arrowsOf(structure.calls, boxOf);
  return { boxes: [...boxes.values()], boxOf, arrows, arrowOf, ...blamed(cause, boxOf, arrowOf) };
}

function arrowsOf(calls: Call[], boxOf: Map<string, Box>) {
  const arrows = new Map<string, Arrow>();
  const arrowOf = (from: string, to: string) => arrows.get(`${boxOf.get(from)?.id} ${boxOf.get(to)?.id}`);
  for (const call of calls) {
    const caller = call.by_source ? sourceKey(call.from) : call.from;
    const [from, to] = [boxOf.get(caller), boxOf.get(call.to)];
    if (!from || !to || (from === to && from.kind === "group")) continue;
    if (!arrowOf(caller, call.to)) arrows.set(`${from.id} ${to.id}`, { from, to, names: [] });
    arrowOf(caller, call.to)!.names.push(call.name);
  }
  return { arrows: [...arrows.values()], arrowOf };
}

// Return the groups that contain a service, innermost first.
export function groupsAround({ groups, group_of }: Structure, name: string) {
  const around = [];
  const innermost = Object.hasOwn(group_of, name) ? group_of[name] : null;
  for (let at = innermost; at !== null; at = groups[at].within) around.push(at);
  return around;
}

// Return the culprit boxes, and the arrows along which requests waited for them.
function blamed(
  cause: Cause | null | undefined,
  boxOf: Map<string, Box>,
  arrowOf: (from: string, to: string) => Arrow | undefined,
) {
  const keyOf = (name: string, at: number) => (at === 0 && boxOf.has(sourceKey(name)) ? sourceKey(name) : name); // or it is a queue
  const chain = (cause?.chain ?? []).map(keyOf);
  return {
    culprits: new Set(cause?.culprits.map((name) => boxOf.get(name))),
    chain: new Set(chain.slice(1).flatMap((name, at) => arrowOf(chain[at], name) ?? [])),
    mark: cause?.is_confirmed ? "cause" : cause?.is_trouble ? "suspect" : "slowest",
    isTrouble: Boolean(cause?.is_trouble),
  };
}
