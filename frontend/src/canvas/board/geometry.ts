// Rectangles, and curves as lists of points.

import type { Frame, Point } from "../model/zones";

export type Size = Pick<Frame, "width" | "height">;

export const centreOf = ({ x, y, width, height }: Frame) => ({ x: x + width / 2, y: y + height / 2 });

export const padded = ({ x, y, width, height }: Frame, by: number) => ({
  x: x - by,
  y: y - by,
  width: width + 2 * by,
  height: height + 2 * by,
});

export const moved = <T extends Point>(item: T, by: Point): T => ({ ...item, x: item.x + by.x, y: item.y + by.y });

export const contains = (frame: Frame, { x, y }: Point) =>
  x > frame.x && x < frame.x + frame.width && y > frame.y && y < frame.y + frame.height;

export const keptWithin = (frame: Frame, bounds: Frame) => ({
  ...frame,
  x: Math.max(bounds.x, Math.min(frame.x, bounds.x + bounds.width - frame.width)),
  y: Math.max(bounds.y, Math.min(frame.y, bounds.y + bounds.height - frame.height)),
});

/** Return the area that two frames share. */
export const overlap = (a: Frame, b: Frame) =>
  Math.max(Math.min(a.x + a.width, b.x + b.width) - Math.max(a.x, b.x), 0) *
  Math.max(Math.min(a.y + a.height, b.y + b.height) - Math.max(a.y, b.y), 0);

export function boundsOf(frames: Frame[]): Frame {
  const [x, y] = [Math.min(...frames.map((one) => one.x)), Math.min(...frames.map((one) => one.y))];
  const width = Math.max(...frames.map((one) => one.x + one.width)) - x;
  return { x, y, width, height: Math.max(...frames.map((one) => one.y + one.height)) - y };
}

const between = (a: Point, b: Point, share: number) => ({ x: a.x + (b.x - a.x) * share, y: a.y + (b.y - a.y) * share });

/** Sample a Bézier curve of any degree. */
export function bezier(controls: Point[], segments = 20) {
  const evaluate = (points: Point[], share: number): Point =>
    points.length === 1
      ? points[0]
      : evaluate(
          points.slice(1).map((point, index) => between(points[index], point, share)),
          share,
        );
  return Array.from({ length: segments + 1 }, (_, index) => evaluate(controls, index / segments));
}

export function pointAlong(points: Point[], share: number) {
  const position = Math.max(0, Math.min(share, 0.9999)) * (points.length - 1);
  return between(points[Math.floor(position)], points[Math.floor(position) + 1], position % 1);
}

export const pathOf = (points: Point[]) => `M${points.map(({ x, y }) => `${x.toFixed(1)} ${y.toFixed(1)}`).join("L")}`;

/** Return the path of an arrowhead whose tip is the last point. */
export function arrowhead(points: Point[], length = 10) {
  const [before, tip] = points.slice(-2);
  const angle = Math.atan2(tip.y - before.y, tip.x - before.x);
  const corner = (turn: number) =>
    moved(tip, { x: -length * Math.cos(angle + turn), y: -length * Math.sin(angle + turn) });
  return `${pathOf([tip, corner(0.45), corner(-0.45)])}z`;
}

export const cross = ({ x, y }: Point, r: number) =>
  `M${x - r} ${y - r}l${2 * r} ${2 * r}m0 ${-2 * r}l${-2 * r} ${2 * r}`;

const BENDS = [0, 70, -70, 150, -150, 260, -260, 380, -380, 520, -520];
const CLEARANCE = 8; // so that an arrow does not end in the gap between two tiles
const LANE = 22; // separates the two directions

/** Return a curve from the edge of one frame to that of another, bent to cross as few obstacles as possible. */
export function curveBetween(from: Frame, to: Frame, obstacles: Frame[]) {
  const [a, b] = [centreOf(from), centreOf(to)];
  const length = Math.hypot(b.x - a.x, b.y - a.y);
  const right = from.x + from.width;
  const loop = [
    [0, -14],
    [44, -28],
    [44, 28],
    [0, 14],
  ].map(([x, y]) => ({ x: right + x, y: a.y + y }));
  const ends = [padded(from, 1), padded(to, 1)];
  const others = obstacles.filter((one) => !contains(one, a) && !contains(one, b)).map((one) => padded(one, CLEARANCE));
  let best = { points: bezier(loop), cost: Infinity };
  for (const bend of length ? BENDS : []) {
    if (Math.abs(bend) / 60 >= best.cost) break;
    const scale = (bend + LANE) / length;
    const control = moved(between(a, b, 0.5), { x: (b.y - a.y) * scale, y: (a.x - b.x) * scale });
    const points = bezier([a, control, b], 160).filter((point) => !ends.some((end) => contains(end, point)));
    const cost = Math.abs(bend) / 60 + points.filter((point) => others.some((one) => contains(one, point))).length / 2;
    if (points.length > 1 && cost < best.cost) best = { points, cost };
  }
  return best.points;
}
