// Sampled calls of the run as dots. A dot leaves at its call's send time, but moves in slow motion.

import { useMemo } from "react";
import { firstAbove } from "../../common/lists";
import type { Page } from "../../state/page";
import { type Outcome, usePage } from "../hooks";
import type { Point } from "../model/zones";
import { cross, pointAlong } from "./geometry";
import type { Scene } from "./scene";

const CROSSING_S = 0.9; // of wall-clock time
const SPACING = 18;

const disc = ({ x, y }: Point) => `M${x - 4} ${y}a4 4 0 1 0 8 0a4 4 0 1 0 -8 0`;
/** By `Messages.fate`. */
export const FATES = [
  { name: "good", label: "on time", shape: disc },
  { name: "late", label: "late", shape: ({ x, y }: Point) => `M${x} ${y - 6}l6 6l-6 6l-6 -6z` },
  { name: "failed", label: "failed", shape: (point: Point) => cross(point, 4) },
  { name: "unanswered", label: "no answer", shape: disc },
];

export function Requests({ page, scene, outcome }: { page: Page; scene: Scene; outcome: Outcome }) {
  const time_s = usePage(page, () => page.clock.time_s);
  const crossing_s = usePage(page, () => CROSSING_S * page.clock.speed);
  const curves = useMemo(() => new Map<number, Point[] | undefined>(scene && outcome && []), [scene, outcome]);
  const { at_s, route, fate, routes } = outcome.result.messages;
  const paths = FATES.map(() => "");
  const taken = new Map<Point[], number>(); // the last slot of each curve that has a dot
  for (let index = firstAbove(at_s, (sent_s) => sent_s, time_s - 2 * crossing_s); at_s[index] <= time_s; index++) {
    if (!curves.has(route[index])) curves.set(route[index], curveOf(routes[route[index]], scene, outcome));
    const points = curves.get(route[index]);
    if (!points) continue;
    const length = Math.hypot(points.at(-1)!.x - points[0].x, points.at(-1)!.y - points[0].y);
    const slot = Math.floor((at_s[index] / crossing_s) * Math.min(Math.ceil(length / SPACING), 8));
    const share = (time_s - at_s[index]) / crossing_s;
    if (taken.get(points) !== slot && share <= 1)
      paths[fate[index]] += FATES[fate[index]].shape(pointAlong(points, share));
    taken.set(points, slot);
  }
  return FATES.map(({ name }, index) => <path key={name} className={`dots ${name}`} d={paths[index]} />);
}

function curveOf(ends: (string | number)[], scene: Scene, { structure }: Outcome) {
  const [from, to] = ends.map((end) => {
    const places = typeof end === "string" ? [`source:${end}`] : (structure.cells[end]?.instances ?? []);
    const card = scene.cards.get(scene.places.get(places[0])?.part.id ?? "");
    return places.length === 1 && card?.block ? scene.boxOf(places[0]) : card; // a sample names only the cell
  });
  if (!from || !to || from === to) return undefined;
  return "block" in from && "block" in to
    ? scene.routes.get(`${from.part.id}>${to.part.id}`)?.points
    : scene.curve(from, to);
}
