// Draws partitions and other network faults: a fence around the smaller side, and a mark on each affected link.

import { Scissors, WifiOff } from "lucide-react";
import { useMemo } from "react";
import { groupBy } from "../../common/lists";
import { textWidth } from "../../common/text";
import { placeOf } from "../../data/event-log";
import type { NetworkFault } from "../../data/protocol";
import type { Page } from "../../state/page";
import { usePage } from "../hooks";
import type { Frame, Point } from "../model/zones";
import { centreOf, contains, padded, pathOf, pointAlong } from "./geometry";
import type { Scene } from "./scene";

const MAX_LINKS = 12;

export const isActiveAt = ({ periods }: NetworkFault, time_s: number) =>
  periods.some(([from_s, to_s]) => from_s <= time_s && time_s < to_s);

const labelOf = ({ frame, text }: { frame: Frame; text: string }) => ({
  x: frame.x + 12,
  y: frame.y + frame.height - 7,
  width: textWidth(text, 13, true) + 14,
  height: 19,
});

/** Return the frames of a fault's labels and icons. */
export function fenceLabels(fault: NetworkFault, scene: Scene) {
  const { fences, links } = marksOf(fault, scene);
  return [
    ...fences.map(labelOf),
    ...links.map((points) => padded({ ...pointAlong(points, 0.5), width: 0, height: 0 }, 10)),
  ];
}

export function NetworkFaultMarks({ page, scene, fault }: { page: Page; scene: Scene; fault: NetworkFault }) {
  const isActive = usePage(page, () => isActiveAt(fault, page.clock.time_s));
  const marks = useMemo(() => isActive && marksOf(fault, scene), [isActive, fault, scene]);
  if (!marks) return null;
  const Icon = fault.condition === "cut" ? Scissors : WifiOff;
  return (
    <g className={`network-fault ${fault.condition === "cut" ? "cut" : "impaired"}`}>
      {marks.links.map((points) => (
        <g key={pathOf(points)} className="link">
          <path className="broken" d={pathOf(points)} />
          <g transform={`translate(${pointAlong(points, 0.5).x - 8} ${pointAlong(points, 0.5).y - 8})`}>
            <circle className="seal" cx={8} cy={8} r={12} />
            <Icon size={16} />
          </g>
        </g>
      ))}
      {marks.fences.map(({ frame, text }) => (
        <g key={`${frame.x} ${frame.y}`} className="fence">
          <rect className="broken" {...frame} rx={13} />
          <rect className="seal" {...labelOf({ frame, text })} rx={9} />
          <text x={frame.x + 19} y={frame.y + frame.height + 7}>
            {text}
          </text>
        </g>
      ))}
    </g>
  );
}

function marksOf({ condition, directions }: NetworkFault, scene: Scene) {
  const sides = directions.map((ends) => ends.map((places) => new Set(places.map(placeOf))));
  const members = groupBy(scene.places.values(), ({ name }) => scene.boxOf(name)!);
  const boxesOf = (side: Set<string>) =>
    [...members.keys()].filter((box) => members.get(box)!.some(({ name }) => side.has(name)));
  const links = new Map<string, Point[]>();
  let hasOmitted = false;
  for (const [senders, receivers] of sides.map((ends) => ends.map(boxesOf)))
    for (const from of senders)
      for (const to of receivers) {
        const call =
          scene.routes.get(`${from.part.id}>${to.part.id}`) ?? scene.routes.get(`${to.part.id}>${from.part.id}`);
        const arePeers = from !== to && from.part === to.part && Boolean(call || from.part.kind !== "service");
        const key = String([from, to].map(({ x, y }) => `${x} ${y}`).sort());
        if (call && "block" in from && "block" in to) links.set(key, call.points);
        else if (arePeers || (call && from !== to && condition === "cut")) {
          if (links.size < MAX_LINKS) links.set(key, scene.curve(from, to));
          else hasOmitted ||= !links.has(key);
        }
      }

  const smaller = sides.flat().reduce((least, side) => (side.size < least.size ? side : least));
  const servers = [...scene.places.values()].filter(({ cell }) => cell >= 0);
  const isComplete = servers.every(({ name }) => sides.flat().some((side) => side.has(name)));
  const text =
    condition !== "cut" ? condition : directions.length < 2 ? "cut one way" : isComplete ? "cut off" : "link cut";
  const zones = [...scene.frames, ...scene.zones].filter((zone) => {
    const inside = servers.filter((server) => server.zone === zone.name);
    return inside.length && inside.every(({ name }) => smaller.has(name));
  });
  const fences: { frame: Frame; text: string }[] = zones.map((zone) => ({ frame: padded(zone, 1), text }));
  for (const box of boxesOf(smaller).filter((one) => !zones.some((zone) => contains(zone, centreOf(one))))) {
    const servers = members.get(box)!.filter(({ isHelper }) => !isHelper);
    const all = servers.some(({ name }) => smaller.has(name)) ? servers : members.get(box)!;
    const count = all.filter(({ name }) => smaller.has(name)).length;
    fences.push({ frame: padded(box, 5), text: count < all.length ? `${count} of ${all.length} ${text}` : text });
  }
  if (text === "cut off" && fences.length > 1) for (const fence of fences) fence.text += " together";
  return {
    links: [...links.values()],
    fences: !isComplete && !hasOmitted && links.size && condition === "cut" ? [] : fences,
  };
}
