// The gestures that add machines, run services on them, and link zones.

import type { MachinePart, Path } from "../../data/protocol";
import { graphOf, type Part, unusedPartName } from "./graph";
import { at, type Design, inline, put, Refusal, remove, strings } from "./tree";
import {
  followMachines,
  groupsOf,
  hostCount,
  hostingZones,
  hostsOf,
  instanceCount,
  machinesOf,
  releaseHosts,
  setGroups,
  setZones,
} from "./zones";

const NEW_LINK = { latency: "1ms", bandwidth: "100Mbps" };

/** Selections of the view of machines. A link's names are JSON, since a zone's name may contain any sign. */
export const machineId = (group: string) => `nodes.${group}`;
export const linkId = (zones: string[]) => `link ${JSON.stringify(zones.toSorted())}`;
export const groupIn = (id: string) => id.match(/^nodes\.(.*)/)?.[1];
export const zonesIn = (id: string): string[] | undefined =>
  id.startsWith("link [") ? JSON.parse(id.slice("link ".length)) : undefined;

/** Return the selection for a part of the picture. A service's own host stands for that service. */
export function idOf(design: Design, { kind, subjects, zones }: MachinePart) {
  const first = (wanted: string) =>
    subjects.find((one) => one.startsWith(`${wanted} `))?.slice(wanted.length + 1) ?? "";
  const partCalled = (name: string, isUsers = false) =>
    graphOf(design)
      .parts.filter((part) => (part.kind === "users") === isUsers && `${name}-`.startsWith(`${part.name}-`))
      .toSorted((a, b) => b.name.length - a.name.length)[0]?.id ?? "";
  if (kind === "link") return zones.length ? linkId(zones) : "";
  if (kind === "zone") return `zones.${zones[0]}`;
  if (kind === "clients") return partCalled(first("clients"), true);
  if (kind === "instance") return partCalled(first("service"));
  const group = first("node").replace(/-\d+$/, "");
  return at(design.nodes, group) ? machineId(group) : partCalled(first("node"));
}

/** Add a node group with one machine, named after its zone, and return its selection. */
export function addMachine(design: Design, zone?: string) {
  if (at(design.network, "topology")) throw new Refusal("This file has a topology. Add its machines under Nodes.");
  const zones = zone && zone !== "default" ? [zone] : undefined;
  const stem = zones ? `machine_${zones[0].replace(/\W/g, "_")}` : "machine";
  const group = unusedPartName(design, stem);
  put(design, ["nodes", group], { count: 1, cores: 2, ...(zones && { zones }) });
  return machineId(group);
}

export const runsOn = (design: Design, part: Part, group: string) => groupsOf(design, part).includes(group);

/** Return the groups that a store keeps when it gets another. Its servers fill the groups in order, so it leaves the
 * hosts that the canvas gave it, and then its oldest groups, until a server is left for the new one. */
function keptGroups(design: Design, store: Part) {
  const groups = groupsOf(design, store).filter((group) => group !== hostsOf(store));
  const servers = hostCount(store, at(design, ...store.settings));
  while (groups.length && machinesOf(design, groups).length >= servers) groups.shift();
  return groups;
}

/** Let a part run on a node group too, or no longer. A service has an instance for each of its machines. */
export function toggleHost(design: Design, part: Part, group: string) {
  const [before, isAdded] = [structuredClone(design), !runsOn(design, part, group)];
  const old = groupsOf(design, part);
  const kept = part.kind === "service" ? old : keptGroups(design, part);
  const groups = isAdded ? [...kept, group] : old.filter((one) => one !== group);
  if (!groups.length && group === hostsOf(part))
    throw new Refusal(`These are the only machines of ${part.name}. Choose it on another machine first.`);
  setGroups(design, part, groups);
  remove(design, [...part.settings, "zone"], part.settings.length);
  followMachines(before, design, [part]);
  const machines = machinesOf(design, groups).length;
  if (isAdded && part.kind === "service" && instanceCount(design, part) < machines)
    put(design, [...part.settings, "instances"], machines);
  releaseHosts(design, part);
  if (!groups.length) setZones(design, part, part.zones); // it gets machines of its own, in the same zones
}

export const allLinks = (design: Design) => [at(design.network, "between") ?? []].flat();

/** Return the other end and the bandwidth, or else the latency, of each link that a zone has been given. */
export const linksOf = (design: Design, zone: string) =>
  allLinks(design).flatMap((link) => {
    const ends = strings(at(link, "zones"));
    const other = ends.includes(zone) && ends.find((end) => end !== zone);
    return other ? { other, text: inline(at(link, "bandwidth") ?? strings(at(link, "latency"))[0]) } : [];
  });

/** Return where the scenario describes the link between two zones, if it has its own entry. */
export function linkPath(design: Design, zones: string[]): Path | undefined {
  const isIt = (link: unknown) => linkId(strings(at(link, "zones"))) === linkId(zones);
  const index = allLinks(design).findLastIndex(isIt);
  return index < 0 ? undefined : ["network", "between", index];
}

/** Give two zones their own link, and return its selection. A zone exists only with a machine, so an empty one gets one. */
export function addLink(design: Design, zones: string[]) {
  const inUse = hostingZones(design);
  for (const zone of zones) if (!inUse.includes(zone)) addMachine(design, zone);
  const usual = at(design.network, "across_zones") as object | undefined;
  if (!linkPath(design, zones))
    put(design, ["network", "between"], [...allLinks(design), { zones, ...NEW_LINK, ...usual }]);
  return linkId(zones);
}
