// The gestures that add and reschedule entries of `failures`, and keep their targets up to date.

import type { Fault } from "../../generated/scenario";
import type { Part } from "./graph";
import { type Design, entries, equal, isMapping, names, put, Refusal, remove, unusedName } from "./tree";

export const FAULTS = {
  crash: "Crash",
  pause: "Pause",
  slow: "Slowdown",
  cut: "Partition",
  outage: "Zone outage",
  loss: "Packet loss",
};
export type FaultKind = keyof typeof FAULTS;

const UNITS_S: Record<string, number> = {
  ns: 1e-9,
  us: 1e-6,
  µs: 1e-6,
  ms: 1e-3,
  s: 1,
  min: 60,
  m: 60,
  h: 3600,
  d: 86400,
};

/** Return the seconds of a duration such as `1min 30s`, or NaN if it has another form. */
export function parseSeconds(value: unknown) {
  let total_s = 0;
  const rest = String(value).replace(/([\d.]+)\s*(ns|us|µs|ms|min|[smhd])[a-z]*\s*/g, (_, amount, unit) => {
    total_s += Number(amount) * UNITS_S[unit];
    return "";
  });
  return rest && rest !== "0" ? Number.NaN : total_s;
}

const duration = (time_s: number) => `${Number(time_s.toFixed(3))}s`;

/** Add a fault that strikes an instance or a zone, by default the part's first, and return its id. */
export function addFault(
  design: Design,
  kind: Exclude<FaultKind, "cut" | "loss">,
  part: Part,
  at_s: number,
  for_s: number,
  { instance = `${part.name}-1`, zone = part.zones[0] } = {},
) {
  if (kind === "outage" && !zone) throw new Refusal(`Place ${part.name} in a zone first.`);
  const target = names(design.nodes).includes(part.name) ? { instance } : instance;
  const faults: Record<typeof kind, [string, Fault]> = {
    crash: [`${instance} crashes`, { crash: target }],
    pause: [`${instance} pauses`, { pause: target }],
    slow: [`${instance} slows down`, { slow: target, factor: 0.2 }],
    outage: [`zone ${zone} fails`, { outage: { zone } }],
  };
  const name = unusedName(faults[kind][0], names(design.failures), " ");
  put(design, ["failures", name], { at: duration(at_s), ...faults[kind][1], for: duration(for_s) });
  return `failures.${name}`;
}

export function reschedule(design: Design, name: string, key: "at" | "for", time_s: number) {
  put(design, ["failures", name, key], duration(time_s));
}

/** Return the new name of a target, or undefined if it is gone. `key` is the key above it, such as `zone`. */
type Renaming = (name: string, key: string) => string | undefined;

const AREAS = ["zone", "rack", "region"];
/** These keys need two sides. */
const SIDES = ["partition", "between"];

function renamed(value: unknown, key: string, rename: Renaming): unknown {
  if (typeof value === "string") return rename(value, key);
  if (Array.isArray(value)) {
    const hasSides = SIDES.includes(key);
    const items = value.map((item) => renamed(item, hasSides ? "" : key, rename)).filter((item) => item !== undefined);
    return items.length < Math.min(value.length, hasSides ? 2 : 1) ? undefined : items;
  }
  if (!isMapping(value)) return value;
  const children = entries(value).map(([own, item]) => [own, renamed(item, own, rename)]);
  return children.some(([, item]) => item === undefined) ? undefined : Object.fromEntries(children);
}

/** Rename or remove targets of faults and rollouts. An entry goes with its last target. */
export function retarget(design: Design, rename: Renaming) {
  for (const section of ["failures", "rollouts"] as const)
    for (const [name, entry] of entries(design[section])) {
      const left = renamed(entry, "", rename);
      if (left === undefined) remove(design, [section, name]);
      else if (!equal(left, entry)) put(design, [section, name], left);
    }
}

/** Like `retarget`, for the names of parts, instances and machines. */
export const retargetServers = (design: Design, rename: (name: string) => string | undefined) =>
  retarget(design, (name, key) => (AREAS.includes(key) ? name : rename(name)));

/** Remove a part, its instances and its own hosts from the faults and rollouts. */
export function removeFaultsOf(design: Design, part: Part) {
  const suffix = /(-host|_hosts)?-(\d+|\*)$/;
  const isOwn = (name: string) => [name, name.replace(suffix, "")].includes(part.name) || name === part.id;
  retargetServers(design, (name) => (isOwn(name) ? undefined : name));
}
