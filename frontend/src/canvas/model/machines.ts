// The gestures that add machines, run services on them, and link zones.

import type { MachinePart, Path } from "../../data/protocol";
import { graphOf, type Part } from "./graph";
import { at, type Design, names, put, Refusal, remove, strings, unusedName } from "./tree";
import { hostCount, hostsOf, releaseHosts, zonesOf } from "./zones";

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

/** Add a node group with one machine, and return its selection. */
export function addMachine(design: Design, zone?: string) {
  if (at(design.network, "topology")) throw new Refusal("This file has a topology. Add its machines under Nodes.");
  const group = unusedName("machine", names(design.nodes));
  put(design, ["nodes", group], { count: 1, cores: 2, ...(zone && zone !== "default" && { zones: [zone] }) });
  return machineId(group);
}

const groupsOf = (design: Design, part: Part) => strings(at(design, ...part.settings, "nodes"));
export const runsOn = (design: Design, part: Part, group: string) => groupsOf(design, part).includes(group);

const machineCount = (design: Design, groups: string[]) =>
  groups.reduce((sum, group) => sum + (Number(at(design.nodes, group, "count")) || 1), 0);

/** Return the groups that a store keeps when it gets another. Its servers fill the groups in order, so it leaves the
 * hosts that the canvas gave it, and then its oldest groups, until a server is left for the new one. */
function keptGroups(design: Design, store: Part) {
  const groups = groupsOf(design, store).filter((group) => group !== hostsOf(store));
  const servers = hostCount(store, at(design, ...store.settings));
  while (groups.length && machineCount(design, groups) >= servers) groups.shift();
  return groups;
}

/** Let a part run on a node group too, or no longer. A service has an instance for each of its machines. */
export function toggleHost(design: Design, part: Part, group: string) {
  const [old, isAdded] = [groupsOf(design, part), !runsOn(design, part, group)];
  const kept = part.kind === "service" ? old : keptGroups(design, part);
  const groups = isAdded ? [...kept, group] : old.filter((one) => one !== group);
  const machines = (list: string[]) => machineCount(design, list);
  const instances = Number(at(design, ...part.settings, "instances") ?? 1);
  put(design, [...part.settings, "nodes"], groups.length > 1 ? groups : groups[0]);
  if (isAdded) remove(design, [...part.settings, "zone"], part.settings.length);
  if (part.kind === "service" && groups.length && (instances === machines(old) || instances < machines(groups)))
    put(design, [...part.settings, "instances"], machines(groups));
  releaseHosts(design, part);
}

export function deleteMachines(design: Design, group: string) {
  for (const part of graphOf(design).parts) if (runsOn(design, part, group)) toggleHost(design, part, group);
  remove(design, ["nodes", group]);
}

/** Return where the scenario describes the link between two zones, if it has its own entry. */
export function linkPath(design: Design, zones: string[]): Path | undefined {
  const links = at(design.network, "between");
  const isIt = (link: unknown) => linkId(strings(at(link, "zones"))) === linkId(zones);
  const index = Array.isArray(links) ? links.findLastIndex(isIt) : -1;
  return index < 0 ? undefined : ["network", "between", index];
}

/** Give two zones their own link, and return its selection. A zone exists only with a machine, so an empty one gets one. */
export function addLink(design: Design, zones: string[]) {
  const inUse = zonesOf({ ...design, traffic: {}, "x-canvas": {} });
  for (const zone of zones) if (!inUse.includes(zone)) addMachine(design, zone);
  const usual = at(design.network, "across_zones") as object | undefined;
  const links = [at(design.network, "between") ?? []].flat();
  if (!linkPath(design, zones)) put(design, ["network", "between"], [...links, { zones, ...NEW_LINK, ...usual }]);
  return linkId(zones);
}

export function deleteLink(design: Design, zones: string[]) {
  const path = linkPath(design, zones);
  if (!path) throw new Refusal("This link has no settings of its own. It is the network between all zones.");
  put(design, path, undefined);
  if (!at(design.network, "between", 0)) remove(design, ["network", "between"]);
}
