// Positions, the frames of zones, and the gestures that place parts in zones.

import type { PoolForm } from "../../generated/scenario";
import { graphOf, type Part } from "./graph";
import { declareRegions, drawnRegions, hasOwnRegions, REGIONS, regionOfZone } from "./regions";
import { at, type Design, entries, LAYOUT, mappingsIn, names, put, Refusal, remove, strings, unusedName } from "./tree";

export type Point = { x: number; y: number };
export type Frame = Point & { width: number; height: number };

export const CARD = { width: 170, height: 80 };
/** The distance from a card to a new one beside it. */
export const COLUMN = CARD.width + 80;
export const NEW_FRAME = { width: 240, height: 260 };
const ZONE = "zones.";
const MAX_NODES = 100_000; // as in the simulator

function storedNumbers(design: Design, id: string, count: number): number[] | undefined {
  const value = at(design, LAYOUT, id);
  const isCoordinate = (item: unknown) => typeof item === "number" && Math.abs(item) < 1e6;
  return Array.isArray(value) && value.length === count && value.every(isCoordinate) ? value : undefined;
}

export function storedPosition(design: Design, id: string): Point | undefined {
  const numbers = storedNumbers(design, id, 2);
  return numbers && { x: numbers[0], y: numbers[1] };
}

export function framesOf(design: Design) {
  return names(design[LAYOUT]).flatMap((id) => {
    const numbers = id.startsWith(ZONE) && storedNumbers(design, id, 4);
    if (!numbers) return [];
    const [x, y, width, height] = numbers;
    return [{ id, name: id.slice(ZONE.length), x, y, width, height }];
  });
}

/** Return the zone whose frame holds the centre of a card. */
export function zoneAt(design: Design, card: Point) {
  const [u, v] = [card.x + CARD.width / 2, card.y + CARD.height / 2];
  return framesOf(design).findLast(({ x, y, width, height }) => u > x && u < x + width && v > y && v < y + height)
    ?.name;
}

export function zonesOf(design: Design) {
  const used = graphOf(design).parts.flatMap(({ zones }) => zones);
  const declared = entries(design.nodes).flatMap(([, group]) => strings(at(group, "zones")));
  return [...new Set([...used, ...declared, ...framesOf(design).map(({ name }) => name)])].sort();
}

/** Return the zones that have a machine. */
export const hostingZones = (design: Design) => zonesOf({ ...design, traffic: {}, [LAYOUT]: {} });

export function setFrame(design: Design, id: string, { x, y, width, height }: Frame) {
  put(design, [LAYOUT, id], [x, y, width, height].map(Math.round));
}

/** Add a frame for the first zone that has none, and return its id. */
export function addZone(design: Design, position: Point) {
  const framed = framesOf(design).map(({ name }) => name);
  const name =
    [...zonesOf(design), ..."abcdef"].find((zone) => !framed.includes(zone) && !regionOfZone(zone)) ??
    unusedName("zone", framed);
  setFrame(design, ZONE + name, { ...position, ...NEW_FRAME });
  return ZONE + name;
}

/** Add the frame of another region, and return its id. What was drawn before is in the home region. */
export function addRegion(design: Design, position: Point) {
  if (hasOwnRegions(design)) throw new Refusal("This file names its own regions. Add to them under Network.");
  const region = REGIONS.slice(1).find((one) => !drawnRegions(design).includes(one));
  if (!region) throw new Refusal(`A drawing has at most ${REGIONS.length} regions.`);
  setFrame(design, ZONE + region.zone, { ...position, ...NEW_FRAME });
  return ZONE + region.zone;
}

/** After each gesture: put new parts into the home region, since a part without a zone is near all regions. */
export function updateRegions(design: Design) {
  const isUsed = drawnRegions(design).length || at(design.network, "regions", REGIONS[0].name);
  if (!isUsed || hasOwnRegions(design)) return;
  for (const part of graphOf(design).parts)
    if (!part.zones.length && !["from", "over"].some((key) => at(design, ...part.path, key)))
      setZones(design, part, [REGIONS[0].zone]);
  declareRegions(design, hostingZones(design));
}

/** The node group that the canvas creates for a part that the key `zone` cannot place. */
export const hostsOf = (part: Part) => `${part.name}_hosts`;

export const groupsOf = (design: Design, part: Part) => strings(at(design, ...part.settings, "nodes"));

export const setGroups = (design: Design, part: Part, groups: string[]) =>
  put(design, [...part.settings, "nodes"], groups.length > 1 ? groups : groups[0]);

/** Return the machines of some node groups. Those of a group take its zones in turn. */
export function machinesOf(design: Design, groups = names(design.nodes)) {
  return groups.flatMap((group) => {
    const zones = strings(at(design.nodes, group, "zones"));
    const length = Math.min(Number(at(design.nodes, group, "count")) || zones.length || 1, MAX_NODES);
    return Array.from({ length }, (_, index) => ({
      name: `${group}-${index + 1}`,
      group,
      zone: zones[index % zones.length] as string | undefined,
    }));
  });
}

export const instanceCount = (design: Design, part: Part) => Number(at(design, ...part.settings, "instances") ?? 1);

/** A service that had an instance on each of its machines still has one on each, after their number has changed. */
export function followMachines(before: Design, after: Design, parts = graphOf(after).parts) {
  for (const part of parts.filter(({ kind }) => kind === "service")) {
    const [old, count] = [before, after].map((design) => machinesOf(design, groupsOf(design, part)).length);
    const instances = instanceCount(after, part);
    if (count && count !== old && (instances === old || (old < instances && instances < count)))
      put(after, [...part.settings, "instances"], count);
  }
}

function setZoneOfUsers(design: Design, users: Part, zone?: string) {
  const region = regionOfZone(zone)?.name;
  if (region || regionOfZone(users.zones[0])) put(design, [...users.path, "from"], region && { region });
  if (region) return;
  if (zone && !hostingZones(design).includes(zone) && !at(design.network, "between"))
    throw new Refusal(`Place a service in zone ${zone} first.`);
  if (zone) put(design, [...users.path, "from"], { zone });
  else remove(design, [...users.path, "from", "zone"], 2);
}

/** Run a part in each of some zones. It stays on its shared machines there, and gets its own in the other zones. */
export function setZones(design: Design, part: Part, zones: string[]) {
  if (part.kind === "users") return setZoneOfUsers(design, part, zones.at(-1));
  const [before, settings] = [structuredClone(design), at(design, ...part.settings)];
  const isService = part.kind === "service";
  const servers = hostCount(part, settings);
  if (!isService && servers < zones.length)
    throw new Refusal(`${part.name} has too few servers for ${zones.length} zones. Add servers in its settings first.`);

  const isWanted = ({ zone }: { zone?: string }) => zones.includes(zone ?? "");
  const shared = groupsOf(design, part).filter(
    (one) => one !== hostsOf(part) && machinesOf(design, [one]).every(isWanted),
  );
  const machines = machinesOf(design, shared);
  const uncovered = zones.filter((zone) => !machines.some((machine) => machine.zone === zone));
  // The servers of a store fill its groups in order, so some must be left for the other zones.
  const staysShared =
    shared.length && (isService || !uncovered.length || machines.length + uncovered.length <= servers);
  const [kept, own] = staysShared ? [shared, uncovered] : [[], zones];

  const old = at(design.nodes, groupsOf(design, part)[0] ?? "") as PoolForm | undefined;
  const needsGroup = own.length > (isService && !old ? 1 : 0);
  put(design, [...part.settings, "zone"], needsGroup ? undefined : own[0]);
  setGroups(design, part, needsGroup ? [...kept, hostsOf(part)] : kept);
  if (needsGroup) {
    const { first_zone, at: vertices, autoscale, ...hardware } = old ?? { cores: hostCores(settings) };
    const needed = !kept.length ? servers : isService ? 0 : servers - machines.length;
    put(design, ["nodes", hostsOf(part)], { ...hardware, count: Math.max(needed, own.length), zones: own });
  } else releaseHosts(design, part);
  if (kept.length) followMachines(before, design, [part]);
  if (isService && instanceCount(design, part) < zones.length)
    put(design, [...part.settings, "instances"], zones.length);
}

// As on the hosts that a part gets without `nodes`.
function hostCores(settings: unknown) {
  const cores = String(at(settings, "cores", "limit") ?? at(settings, "cores", "request") ?? at(settings, "cores"));
  return Math.ceil(parseFloat(cores) / (cores.endsWith("m") ? 1000 : 1)) || 1;
}

/** Return the number of a part's servers, each of which needs a host. */
export function hostCount(part: Part, settings: unknown) {
  const count = (key: string) => Number(at(settings, key)) || 0;
  const shards = count("shards") || Number(at(settings, "shards", "count")) || 1;
  if (part.kind === "service") return ((count("instances") || 1) + count("spare")) * shards;
  const servers = count("members") || count("brokers") || count("servers");
  const usual =
    part.product === "postgres" ? 2 : ["redis", "memcached", "rabbitmq", "sqs", "dns"].includes(part.product) ? 1 : 3;
  return servers || (typeof at(settings, "replicas") === "number" ? count("replicas") + 1 : usual) * shards;
}

/** Keep one host for each server of a part with its own node group, unless the user has chosen another count. */
export function resizeHosts(before: Design, after: Design) {
  for (const part of graphOf(after).parts) {
    const path = ["nodes", hostsOf(part), "count"];
    const [old, count] = [before, after].map((design) =>
      Math.max(hostCount(part, at(design, ...part.settings)), part.zones.length),
    );
    if (at(after, ...path) === old) put(after, path, count);
  }
}

export function releaseHosts(design: Design, part: Part) {
  const isUsed = mappingsIn(design, []).some(([mapping]) =>
    strings(Object.values(mapping).flat()).includes(hostsOf(part)),
  );
  if (!isUsed) remove(design, ["nodes", hostsOf(part)]);
}
