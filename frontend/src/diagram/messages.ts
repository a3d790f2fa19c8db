// Animates requests in flight, with exactly one dot per recorded message. A dot leaves at the send time of its message
// but moves in slow motion. Its position depends only on the clock, so playback can pause and rewind.

import { colour } from "../common/drawing";
import type { Messages } from "../data/protocol";
import type { CellBox, MachineLayout, SourceCircle } from "./machines/types";
import type { Drawing, FindPath, MessagePath } from "./types";

const CROSSING_S = 0.9; // wall-clock time for a dot to cross its route
const LINGER = 0.3; // a failed message stays at its end for this fraction of the crossing time
const MOST = 900; // with more messages in flight, an even sample is drawn
const WIDEST = 4096; // maximum canvas width in pixels
const GOOD = 0;
const LATE = 1;
const FAILED = 2;

export function createMessages(canvas: HTMLCanvasElement) {
  const context = canvas.getContext("2d")!;
  let ways: ReturnType<FindPath>[] = [],
    messages: Messages | null = null,
    colours: string[] = [],
    size = 1,
    most = MOST,
    empty = true;
  return { lay, draw };

  // `data` is `point.messages`, or null for no dots. `pathOf(from, to)` returns the path of a route: consecutive `curves`,
  // and `room`, the maximum number of dots, if the path is short.
  function lay(plan: Drawing["plan"], data: Messages | null, pathOf: FindPath) {
    const sharp = Math.min(devicePixelRatio, 2) * (plan.zoom ?? 1);
    const scale = Math.min(sharp, WIDEST / Math.max(plan.width, plan.height));
    if (canvas.width !== Math.round(plan.width * scale)) canvas.width = Math.round(plan.width * scale);
    if (canvas.height !== Math.round(plan.height * scale)) canvas.height = Math.round(plan.height * scale);
    context.setTransform(scale, 0, 0, scale, 0, 0);
    size = plan.em / (plan.isDense ? 6 : 4.6); // narrow lanes get smaller dots, and fewer
    most = plan.isDense ? MOST / 8 : MOST;
    colours = [colour("good"), colour("late"), colour("bad")];
    messages = data;
    ways = (data?.routes ?? []).map(([from, to]) => pathOf(from, to));
  }

  function draw(time_s: number, speed: number) {
    if (!empty) context.clearRect(0, 0, 1e6, 1e6);
    empty = true;
    if (!messages) return;
    const { at_s, route, fate } = messages;
    const crossing_s = CROSSING_S * speed;
    const first = firstAfter(at_s, time_s - crossing_s * (2 + LINGER)); // include those that occupied a slot
    const end = firstAfter(at_s, time_s);
    const every = ways.some((way) => way?.room) ? 1 : Math.ceil((end - first) / (2 * most));
    const paths = [new Path2D(), new Path2D(), new Path2D()];
    const taken = new Map<MessagePath, number>(); // path → its last slot that has a dot
    for (let index = Math.ceil(first / every) * every; index < end; index += every) {
      const way = ways[route[index]];
      const place = way?.room ? Math.floor((at_s[index] / crossing_s) * way.room) : index;
      if (!way || taken.get(way) === place) continue;
      taken.set(way, place);
      const part = (time_s - at_s[index]) / crossing_s;
      if (part > 1 + (fate[index] === FAILED ? LINGER : 0)) continue;
      const along = Math.min(part, 0.9999) * way.curves.length;
      mark(paths[fate[index]], fate[index], way.curves[Math.floor(along)], along % 1);
      empty = false;
    }
    if (!empty) paint(paths);
  }

  // Draw the outcome: a disc if on time, a diamond if late, a cross if failed.
  function mark(path: Path2D, fate: number, line: number[], way: number) {
    const rest = 1 - way;
    const a = rest * rest * rest;
    const b = 3 * rest * rest * way;
    const c = 3 * rest * way * way;
    const d = way * way * way;
    const x = a * line[0] + b * line[2] + c * line[4] + d * line[6];
    const y = a * line[1] + b * line[3] + c * line[5] + d * line[7];
    if (fate === GOOD) {
      path.moveTo(x + size, y);
      path.arc(x, y, size, 0, 7);
    } else if (fate === LATE) {
      const r = size * 1.5;
      path.moveTo(x, y - r);
      path.lineTo(x + r, y);
      path.lineTo(x, y + r);
      path.lineTo(x - r, y);
      path.closePath();
    } else {
      const r = size * 1.1;
      path.moveTo(x - r, y - r);
      path.lineTo(x + r, y + r);
      path.moveTo(x + r, y - r);
      path.lineTo(x - r, y + r);
    }
  }

  function paint(paths: Path2D[]) {
    for (const fate of [GOOD, LATE]) {
      context.fillStyle = colours[fate];
      context.fill(paths[fate]);
    }
    context.strokeStyle = colours[FAILED];
    context.lineWidth = size * 0.8;
    context.lineCap = "round";
    context.stroke(paths[FAILED]);
  }
}

// Return the paths between the cells of a plan from diagram/machines/layout.ts.
export function pathsBetweenCells(plan: MachineLayout): FindPath {
  const names = plan.structure.sources.map((source) => source.name);
  return (from, to) => {
    const line = curve(typeof from === "string" ? plan.sources[names.indexOf(from)] : plan.cells[from], plan.cells[to]);
    return line && { curves: [line] };
  };
}

// Return the eight numbers of a Bézier curve from the edge of one shape to the edge of another.
function curve(from: SourceCircle | CellBox, to: SourceCircle | CellBox) {
  if (!from || !to) return null;
  const [x, y, half] = middle(from);
  const [u, v, other] = middle(to);
  const side = Math.sign(u - x) || 1;
  const start = x + side * half;
  const end = Math.abs(u - x) < 1 ? u + side * other : u - side * other;
  const pull = Math.max(Math.abs(end - start) * 0.5, 8) * side;
  return [start, y, start + pull, y, Math.abs(u - x) < 1 ? end + pull : end - pull, v, end, v];
}

const middle = (place: SourceCircle | CellBox) =>
  "radius" in place
    ? [place.x, place.y, place.radius]
    : [place.x + place.width / 2, place.y + place.height / 2, place.width / 2];

// Return the first index in an ascending list whose value is above `value`.
function firstAfter(list: number[], value: number) {
  let low = 0,
    high = list.length;
  while (low < high) {
    const half = (low + high) >> 1;
    if (list[half] > value) high = half;
    else low = half + 1;
  }
  return low;
}
