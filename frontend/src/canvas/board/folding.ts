// Folds a large graph into groups around the cause. The groups come from sim/scenario/analysis/grouping.py.

import { groupBy } from "../../common/lists";
import type { Structure } from "../../data/protocol";
import type { Connection, Graph, Part } from "../model/graph";

const MAX_UNFOLDED = 24;

/** The card of a group's first service. It stands for `more` others, or for none if the group is expanded. */
export interface Fold {
  group: number;
  more: number;
}

export type FoldedGraph = Graph & { folds: Map<string, Fold>; standIns: Map<string, Part> };

export const isFoldable = (graph: Graph) => graph.parts.length > MAX_UNFOLDED;

/** Return the groups that contain a service, innermost first. */
export function groupsAround({ groups, group_of }: Structure, name: string) {
  const around = [];
  for (let at = Object.hasOwn(group_of, name) ? group_of[name] : null; at !== null; at = groups[at].within)
    around.push(at);
  return around;
}

export function fold(graph: Graph, structure: Structure | undefined, expanded: number[]): FoldedGraph {
  const [folds, standIns] = [new Map<string, Fold>(), new Map(graph.parts.map((part) => [part.id, part]))];
  if (!structure || !isFoldable(graph)) return { ...graph, folds, standIns };
  const around = (part: Part) => (part.kind === "users" ? [] : groupsAround(structure, part.name));
  const leads = (part: Part, group: number) => structure.groups[group].first === part.name;
  for (const [group, members] of groupBy(graph.parts, (part) =>
    around(part).findLast((at) => !expanded.includes(at)),
  )) {
    if (group !== undefined) {
      const first = members.find((part) => leads(part, group)) ?? members[0];
      if (members.length > 1) folds.set(first.id, { group, more: members.length - 1 });
      for (const { id } of members) standIns.set(id, first);
      continue;
    }
    for (const part of members) {
      const own = around(part).find((at) => leads(part, at));
      if (own !== undefined) folds.set(part.id, { group: own, more: 0 });
    }
  }
  const connections = new Map<string, Connection>();
  for (const connection of graph.connections) {
    const [from, to] = [standIns.get(connection.from.id)!, standIns.get(connection.to.id)!];
    const id = `${from.id}>${to.id}`;
    if (from !== to || id === connection.id) connections.set(id, { ...connection, id, from, to });
  }
  return { parts: [...new Set(standIns.values())], connections: [...connections.values()], folds, standIns };
}
