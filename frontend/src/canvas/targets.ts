// Finds what a fault is aimed at, in both views, and adds the fault that fits it.

import type { MachinePart, MachinePicture } from "../data/protocol";
import type { Draft } from "./draft";
import { instancesOf } from "./inside/instances";
import { namesIn } from "./machines/readings";
import { addFault, type FaultKind } from "./model/faults";
import { type Connection, graphOf, type Part } from "./model/graph";
import { groupIn, idOf, zonesIn } from "./model/machines";
import type { Design } from "./model/tree";
import { machinesOf } from "./model/zones";

/** What the user points at. `zone` is also set for something within a zone. */
export interface Target {
  part?: Part;
  call?: Connection;
  instance?: string;
  machine?: string;
  /** As the picture names it, such as `link a ↔ b`. */
  link?: string;
  zone?: string;
}

export const nameOf = ({ link, machine, instance, part, zone }: Target) =>
  link ?? machine ?? instance ?? part?.name ?? (zone && `zone ${zone}`);

/** If nothing that can fail is selected, the target is the first server. */
export function targetOfSelection(design: Design, id: string): Target {
  const [group, linked] = [groupIn(id), zonesIn(id)];
  if (linked) return { link: `link ${linked.join(" ↔ ")}` };
  if (id.startsWith("zones.")) return { zone: id.slice("zones.".length) };
  const [machine] = machinesOf(design, group ? [group] : []);
  if (machine) return { machine: machine.name, zone: machine.zone };
  const { parts, connections } = graphOf(design);
  const servers = parts.filter(({ kind }) => kind !== "users");
  const call = connections.find((one) => one.id === id);
  return { call, part: servers.find((one) => one.id === id) ?? call?.to ?? servers[0] };
}

export function targetOfBox(design: Design, picture: MachinePicture | undefined, box: MachinePart): Target {
  if (box.kind === "link") return { link: box.name };
  const part = graphOf(design).parts.find(({ id }) => id === idOf(design, box));
  if (box.kind === "clients") return { part };
  if (box.kind !== "instance") return { machine: namesIn(box, "node")[0], zone: box.zones[0] };
  const parts = picture?.parts ?? [];
  const position = parts.findIndex(({ name }) => name === box.name);
  const host = parts.findLast(({ kind }, index) => kind === "machine" && index < position); // it precedes its instances
  return { part, instance: namesIn(box, "instance")[0], zone: host?.zones[0] };
}

/** Add a fault. `select` gets its id, unless the simulator has to name it. */
export function strike(
  draft: Draft,
  kind: FaultKind,
  { part, call, instance, machine, link, zone }: Target,
  times: { at_s: number; for_s: number },
  select: (id: string) => void,
) {
  const { structure } = draft.page;
  const inject = (action: string, target: string) => draft.inject({ do: action, target, ...times });
  const onRoute = kind === "slow" ? "delay" : kind;
  const made = call && structure?.calls.find(({ from, to }) => from === call.from.name && to === call.to.name);
  if (link && !link.includes(" ↔ ")) return draft.say("This stands for several links. Write their fault under YAML.");
  if (link) return inject(onRoute, link);
  if (made && (kind === "cut" || kind === "slow")) return inject(onRoute, made.name);
  if (part?.kind === "users" || !(part || machine || zone))
    return draft.say("A fault needs a service, a store, a machine, a link or a zone. Drop it on one of them.");
  if (machine && kind !== "outage") return inject(kind, machine);
  if (!part && !zone) return draft.say(`Place ${machine} in a zone first.`);
  if (!part) return inject(kind === "outage" ? "crash" : kind, `zone ${zone}`);
  instance ??= (structure && instancesOf(part, structure)[0]?.name) ?? `${part.name}-1`;
  if (kind === "cut" || kind === "loss") return inject(kind, `instance ${instance}`);
  return draft.change((next) => select(addFault(next, kind, part, times.at_s, times.for_s, { instance, zone })));
}
