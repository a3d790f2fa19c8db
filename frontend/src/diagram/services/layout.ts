// Lays out the boxes and arrows of graph.ts in layers, using dagre. Computes geometry only. Lengths assume a font size
// of `EM`; `zoom` scales the diagram to the available space.

import * as dagre from "@dagrejs/dagre";
import type { MeasureText, Position, Rectangle, Size, Viewport } from "../types";
import type { Arrow, Box, CallGraph } from "./graph";

interface Layers extends Size {
  across: boolean;
  places: Map<Box, Rectangle>;
  points: Map<Arrow, Position[]>;
  labels: Map<Arrow, Position>;
}

interface ArrowPath {
  curves: number[][];
  label?: Position;
  falls?: boolean;
}

export type GraphLayout = ReturnType<typeof layOutGraph>;

export const EM = 16;
export const SMALL = 14;
const HEIGHT = 40; // height of a box
export const TAG = 16; // extra height of a culprit, for its label
export const LID = 10; // extra height of a store, for the top of its cylinder
const MOST_SPREAD = 1.5;
const LOAD = { width: 34, height: 22 }; // with the gap between arrows, the room for a label on each side of an arrow
const MARGIN = 12;
const LONGEST_NAME = 26; // characters
const SMALLEST_PX = 13; // minimum font size of names; a diagram that does not fit then scrolls
const MOST_ARROWS = 22; // beyond this, only the arrows that keep the graph connected are laid out and labeled

// Lay out from left to right, or from top to bottom if only that fits, as on a phone.
export function layOutGraph(graph: CallGraph, { width, height, em, measure }: Viewport) {
  const least = SMALLEST_PX / EM;
  const fit = (plan: Layers) => Math.min(width / plan.width, height / plan.height);
  let plan = layOut(graph, true, measure);
  if (fit(plan) < least) {
    const other = layOut(graph, false, measure);
    if (fit(other) > fit(plan)) plan = other;
  }
  const zoom = Math.min(Math.max(fit(plan), least), (1.3 * em) / EM);
  const fits = fit(plan) >= least;
  if (fits) spread(plan, width / zoom, height / zoom);
  const lineOfArrow = (arrow: Arrow) => lineOf(plan, arrow, plan.points.get(arrow) ?? []);
  return { ...plan, lines: new Map(graph.arrows.map((arrow) => [arrow, lineOfArrow(arrow)])), em: SMALL, zoom, fits };
}

const pointsOf = ({ places, points }: Layers) => [...places.values(), ...[...points.values()].flat()];

// Distribute the remaining space between the boxes.
function spread(plan: Layers, width: number, height: number) {
  const [wider, higher] = [width / plan.width, height / plan.height].map((factor) => Math.min(factor, MOST_SPREAD));
  for (const point of pointsOf(plan)) {
    point.x *= wider;
    point.y *= higher;
  }
  plan.width *= wider;
  plan.height *= higher;
}

// Return the arrows on the path to the culprit, and on the shortest path to every other box.
function mainArrows({ boxes, arrows, chain }: CallGraph) {
  if (arrows.length <= MOST_ARROWS) return arrows;
  const main = new Set(chain);
  const reached = new Set([...boxes.filter((box) => box.kind === "source"), ...[...chain].map((arrow) => arrow.to)]);
  const out = new Map<Box, Arrow[]>(boxes.map((box) => [box, []]));
  for (const arrow of arrows) out.get(arrow.from)!.push(arrow);
  for (const box of reached) {
    for (const arrow of out.get(box)!.filter(({ to }) => !reached.has(to))) {
      main.add(arrow);
      reached.add(arrow.to);
    }
  }
  return arrows.filter((arrow) => main.has(arrow));
}

export function shortName(name: string) {
  const half = LONGEST_NAME / 2;
  return name.length > LONGEST_NAME ? `${name.slice(0, half)}…${name.slice(1 - half)}` : name;
}

function layOut(graph: CallGraph, across: boolean, measure: MeasureText): Layers {
  const { boxes, culprits } = graph;
  const layers = new dagre.graphlib.Graph();
  const gaps = across ? { rankdir: "LR", edgesep: 14, ranksep: 8 } : { rankdir: "TB", edgesep: 10, ranksep: 12 };
  layers.setGraph({ ...gaps, nodesep: 12, marginx: MARGIN / 2, marginy: MARGIN });
  for (const box of boxes) layers.setNode(box.id, sizeOf(box, culprits.has(box), measure));
  const laid = mainArrows(graph).filter((arrow) => arrow.from !== arrow.to);
  const load = { width: across ? LOAD.width : 2 * LOAD.width, height: LOAD.height, labelpos: "c" };
  for (const { from, to } of laid.toReversed()) layers.setEdge(from.id, to.id, { ...load }); // dagre begins with the last
  const called = new Set(laid.map((arrow) => arrow.to));
  layers.setNode("start", { width: 0, height: 0 }); // invisible; reserves the first layer for the sources
  for (const box of boxes.filter((one) => !called.has(one)).reverse()) {
    layers.setEdge("start", box.id, box.kind === "source" ? { weight: 100 } : { minlen: 2 });
  }
  dagre.layout(layers);
  const places = new Map(boxes.map((box) => [box, layers.node(box.id)]));
  const points = new Map<Arrow, Position[]>(
    laid.map((arrow) => [arrow, layers.edge(arrow.from.id, arrow.to.id).points.slice(1, -1)]),
  );
  const labelOf = (arrow: Arrow) => {
    const { x, y } = layers.edge(arrow.from.id, arrow.to.id); // only here has dagre left room for the label
    return points.get(arrow)!.find((point) => Math.hypot(point.x - x, point.y - y) < 1) ?? points.get(arrow)!.at(-1)!;
  };
  const labels = new Map<Arrow, Position>(laid.map((arrow) => [arrow, labelOf(arrow)]));
  const plan = { width: layers.graph().width, height: layers.graph().height, across, places, points, labels };
  for (const point of pointsOf(plan)) point[across ? "x" : "y"] -= gaps.ranksep; // remove the start node's layer
  plan[across ? "width" : "height"] -= gaps.ranksep;
  return plan;
}

function sizeOf({ name, kind, names, instances }: Box, isCulprit: boolean, measure: MeasureText) {
  const below = kind === "group" ? `+${names.length - 1} more` : `${instances.length}/${instances.length} up`;
  const round = { source: 10, queue: 6 }[kind] ?? 0;
  return {
    width: Math.max(measure(shortName(name), EM) + 12 + round, measure(below, SMALL) + 2, isCulprit ? 72 : 0),
    height: HEIGHT + (isCulprit ? TAG : 0) + (kind === "store" ? LID : 0),
  };
}

// Route an arrow between two boxes through `points`. Return `curves` of eight numbers each, and the label position.
// An arrow that was not laid out has no points and no label.
function lineOf({ places, across, labels }: Layers, arrow: Arrow, points: Position[]): ArrowPath {
  const [from, to] = [places.get(arrow.from)!, places.get(arrow.to)!];
  if (from === to) return loop(from);
  const [along, aside, length, breadth] = across
    ? (["x", "y", "width", "height"] as const)
    : (["y", "x", "height", "width"] as const);
  const way = Math.sign(to[along] - from[along]);
  const end = (box: Rectangle, side: number, next: Position): Position => {
    const lean = Math.max(-0.3, Math.min((next[aside] - box[aside]) / 150, 0.3));
    return { x: 0, y: 0, [along]: box[along] + (side * box[length]) / 2, [aside]: box[aside] + lean * box[breadth] };
  };
  const all = [end(from, way || 1, points[0] ?? to), ...points, end(to, -way || 1, points.at(-1) ?? from)];
  const curves = all.slice(1).map((point, at) => {
    const before = all[at];
    const half = (before[along] + point[along]) / 2 + (way ? 0 : 24);
    const corners = [before, { ...before, [along]: half }, { ...point, [along]: half }, point];
    return corners.flatMap(({ x, y }) => [x, y]);
  });
  const label = labels.get(arrow);
  return { curves, label, falls: label !== undefined && all[all.indexOf(label) - 1][aside] < label[aside] - 4 };
}

// A service that calls itself.
function loop({ x, y, width, height }: Rectangle): ArrowPath {
  const [right, bottom] = [x + width / 2, y + height / 2];
  return { curves: [[right, bottom - 10, right + 18, bottom, right, bottom + 18, right - 12, bottom]] };
}
