// Copies parts with the connections between them. Calls to other parts keep their targets.

import { graphOf, partName, unusedPartName } from "./graph";
import { movePart } from "./parts";
import { at, type Design, entries, isMapping, put, Refusal } from "./tree";
import { CARD, hostsOf, type Point } from "./zones";

/** The keys whose values name parts: as a text, a list, or the keys of a mapping. */
const REFERENCES =
  "to call scatter broadcast publish purge outbox store stores log in origin calls consume nodes".split(" ");

export type Clipping = ReturnType<typeof copyParts>;

export function copyParts(design: Design, ids: string[], positions: Map<string, Point>) {
  return graphOf(design)
    .parts.filter(({ id, kind }) => ids.includes(id) && kind !== "registry")
    .map((part) => ({
      part,
      value: structuredClone(at(design, ...part.path)),
      hosts: structuredClone(at(design.nodes, hostsOf(part))),
      position: positions.get(part.id) ?? { x: 0, y: 0 },
    }));
}

/** Add the parts below `bottom` under new names, and return their ids. */
export function pasteParts(design: Design, clipping: Clipping, bottom: number) {
  if (!clipping.length) throw new Refusal("Select parts and copy them first.");
  const renamed = new Map<string, string>();
  const copies = clipping.map(({ part, hosts, ...rest }) => {
    const name = unusedPartName(design, part.name.replace(/(?<=\D)\d+$/, ""));
    put(design, [part.path[0], name], {});
    if (part.kind !== "users") renamed.set(part.name, name);
    if (hosts) {
      renamed.set(hostsOf(part), hostsOf({ ...part, name }));
      put(design, ["nodes", hostsOf({ ...part, name })], structuredClone(hosts));
    }
    return { ...rest, path: [part.path[0], name] };
  });
  const redirect = (text: string) => text.replace(/^[^.]+/, renamed.get(partName(text)) ?? "$&");
  function rewrite(value: unknown, isReference: boolean): unknown {
    if (Array.isArray(value)) return value.map((item) => rewrite(item, isReference));
    if (!isMapping(value)) return isReference && typeof value === "string" ? redirect(value) : value;
    return Object.fromEntries(
      entries(value).map(([key, item]) => [isReference ? redirect(key) : key, rewrite(item, REFERENCES.includes(key))]),
    );
  }
  for (const { path, value } of copies) put(design, path, rewrite(value, false));
  const shift = bottom + CARD.height / 2 - Math.min(...copies.map(({ position }) => position.y));
  return copies.map(({ path, position: { x, y } }) => {
    const part = graphOf(design).parts.find(({ id }) => id === path.join("."))!;
    movePart(design, part, { x, y: y + shift });
    return part.id;
  });
}
