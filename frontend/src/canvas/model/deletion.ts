// Deletes what is selected, with its links and faults. It never moves a part elsewhere: that is refused.

import { disconnect } from "./connections";
import { retarget, retargetServers } from "./faults";
import { graphOf, type Part } from "./graph";
import { allLinks, groupIn, linkPath, zonesIn } from "./machines";
import { deletePart } from "./parts";
import { at, type Design, entries, LAYOUT, mappingsIn, put, Refusal, remove, strings } from "./tree";
import { followMachines, groupsOf, hostingZones, machinesOf, setGroups } from "./zones";

type Machine = ReturnType<typeof machinesOf>[number];

/** If a node group is selected, `machines` are the ones to delete; by default all. */
export function deleteItems(design: Design, ids: string[], machines?: string[]) {
  const zones = hostingZones(design);
  for (const id of ids) {
    const { parts, connections } = graphOf(design);
    const [part, call] = [parts.find((one) => one.id === id), connections.find((one) => one.id === id)];
    const isChosen = ({ group, name }: Machine) => group === groupIn(id) && (machines?.includes(name) ?? true);
    if (part) deletePart(design, part);
    else if (call) disconnect(design, call);
    else if (groupIn(id)) deleteMachines(design, isChosen, "on this machine");
    else if (zonesIn(id)) deleteLink(design, zonesIn(id)!);
    else if (id.startsWith("zones.")) deleteZone(design, id.slice("zones.".length));
    else if (id.startsWith("failures.")) remove(design, ["failures", id.slice("failures.".length)]);
  }
  // A zone exists only while it has a machine or users.
  const left = [...hostingZones(design), ...graphOf(design).parts.flatMap((part) => part.zones)];
  for (const zone of zones) if (!left.includes(zone)) forgetZone(design, zone);
}

function deleteLink(design: Design, zones: string[]) {
  const path = linkPath(design, zones);
  if (!path) throw new Refusal("This link has no settings of its own. It is the network between all zones.");
  setLinks(design, allLinks(design).toSpliced(Number(path.at(-1)), 1));
}

function setLinks(design: Design, links: unknown[]) {
  if (links.length) put(design, ["network", "between"], links);
  else remove(design, ["network", "between"]);
}

function deleteZone(design: Design, zone: string) {
  const { parts } = graphOf(design);
  const hasFrame = at(design, LAYOUT, `zones.${zone}`);
  if (!hasFrame && ![...hostingZones(design), ...parts.flatMap(({ zones }) => zones)].includes(zone))
    throw new Refusal("This is not a zone of the scenario, so it cannot be deleted.");
  refuseToEvict(
    parts.filter(({ zones }) => zones.join() === zone),
    `in zone ${zone}`,
  );
  deleteMachines(design, (machine) => machine.zone === zone, `in zone ${zone}`);
  forgetZone(design, zone);
  remove(design, [LAYOUT, `zones.${zone}`]);
}

function refuseToEvict(parts: Part[], place: string) {
  const list = new Intl.ListFormat("en-GB").format(parts.map(({ name }) => name));
  const [verb, pronoun] = parts.length > 1 ? ["are", "them"] : ["is", "it"];
  if (parts.length) throw new Refusal(`${list} ${verb} only ${place}. Move or delete ${pronoun} first.`);
}

/** Remove a zone from the links, the faults and its region. */
function forgetZone(design: Design, zone: string) {
  const links = allLinks(design).filter((link) => !strings(at(link, "zones")).includes(zone));
  if (links.length < allLinks(design).length) setLinks(design, links);
  retarget(design, (name, key) => (key === "zone" && name === zone ? undefined : name));
  for (const [region, members] of entries(at(design.network, "regions"))) {
    const others = strings(members).filter((member) => member !== zone);
    if (others.length && strings(members).includes(zone)) put(design, ["network", "regions", region], others);
  }
}

function deleteMachines(design: Design, isGone: (machine: Machine) => boolean, place: string) {
  const before = structuredClone(design);
  const machinesFor = (part: Part) => machinesOf(before, groupsOf(before, part));
  const guests = graphOf(before).parts.filter((part) => machinesFor(part).some(isGone));
  refuseToEvict(
    guests.filter((part) => machinesFor(part).every(isGone)),
    place,
  );
  for (const group of new Set(machinesOf(before).flatMap((machine) => (isGone(machine) ? machine.group : []))))
    shrinkGroup(design, group, isGone);
  for (const part of guests) {
    refuseToRenumber(design, part);
    setGroups(
      design,
      part,
      groupsOf(design, part).filter((group) => at(design.nodes, group)),
    );
  }
  followMachines(before, design, guests);
}

/** The simulator places the instances anew, so a fault on one of them might strike another machine than before. */
function refuseToRenumber(design: Design, part: Part) {
  const isInstance = (name: string) => name.replace(/-\d+$/, "-") === `${part.name}-`;
  const isGroup = at(design.nodes, part.name);
  for (const [fault, entry] of entries(design.failures))
    for (const [mapping] of mappingsIn(entry, [])) {
      const instance = strings(isGroup ? mapping.instance : Object.values(mapping).flat()).find(isInstance);
      if (instance)
        throw new Refusal(`The fault “${fault}” strikes ${instance}, which may move or go. Delete that fault first.`);
    }
}

/** The remaining machines are numbered anew, and keep their zones and their faults. */
function shrinkGroup(design: Design, group: string, isGone: (machine: Machine) => boolean) {
  const [all, path] = [machinesOf(design, [group]), ["nodes", group]];
  const kept = all.filter((machine) => !isGone(machine));
  const zones = [...new Set(kept.map(({ zone }) => zone))];
  if (
    kept.length &&
    (at(design, ...path, "at") || kept.some(({ zone }, index) => zone !== zones[index % zones.length]))
  )
    throw new Refusal(`The machines of ${group} are placed in turn, so only the last can go. Lower its Count instead.`);
  const newNames = new Map<string, string | undefined>(all.map(({ name }) => [name, undefined]));
  for (const [index, { name }] of kept.entries()) newNames.set(name, `${group}-${index + 1}`);
  if (!kept.length) for (const name of [group, `${group}-*`]) newNames.set(name, undefined);
  retargetServers(design, (name) => (newNames.has(name) ? newNames.get(name) : name));
  if (!kept.length) {
    remove(design, ["prices", "nodes", group], 1);
    return remove(design, path);
  }
  put(design, [...path, "count"], kept.length);
  if (zones[0]) put(design, [...path, "zones"], zones);
}
