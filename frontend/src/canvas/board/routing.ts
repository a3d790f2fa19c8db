// Routes an arrow around the cards between its ends.

import { CARD, type Frame, type Point } from "../model/zones";
import { bezier, centreOf, curveBetween, moved, overlap, pointAlong } from "./geometry";

const CLEARANCE = 10;
const [TRACKS, TRACK_WIDTH] = [3, 6];

export interface Route {
  points: Point[];
  label: Point;
  /** Whether there is no room for the label, so that it appears only on request. */
  isCrowded?: boolean;
}

const LABEL = { x: -28, y: -22, width: 56, height: 40 }; // around its point: a rate above, and a policy below
const BADGE = 10; // how far badges stand out above and below a card
const SHARES = [0.5, 0.6, 0.4, 0.7, 0.3, 0.8, 0.2, 0.9, 0.1];

/** Move each label along its arrow until it covers no card and no other label. Return the area of cards and labels. */
export function separateLabels(routes: Iterable<Route>, cards: Frame[]) {
  const taken = cards.map(({ x, y, width, height }) => ({ x, y: y - BADGE, width, height: height + 2 * BADGE }));
  const isFree = (point: Point) => {
    const frame = moved(LABEL, point);
    return !taken.some((other) => overlap(frame, other));
  };
  for (const one of routes) {
    const free = [one.label, ...SHARES.map((share) => pointAlong(one.points, share))].find(isFree);
    Object.assign(one, { label: free ?? one.label, isCrowded: !free });
    if (free) taken.push(moved(LABEL, free));
  }
  return taken;
}

const flip = ({ x, y }: Point) => ({ x: y, y: x });
const transposed = (frame: Frame) => ({ ...flip(frame), width: frame.height, height: frame.width });

/** In an upright drawing, calls go from top to bottom. */
export function route(from: Frame, to: Frame, cards: Frame[], isUpright: boolean): Route {
  const isBelow = to.y > from.y + from.height;
  if (isUpright && isBelow) {
    const points = forwards(transposed(from), transposed(to), cards.map(transposed)).points.map(flip);
    return { points, label: moved(pointAlong(points, 0.6), { x: 0, y: 4 }) };
  }
  if (to.x > from.x + from.width) return forwards(from, to, cards);
  const points = curveBetween(from, to, cards);
  const isStacked = overlap(from, { ...to, y: from.y }) > 0;
  return { points, label: moved(pointAlong(points, 0.5), { x: isStacked ? 30 : 0, y: isStacked ? 8 : 0 }) };
}

function forwards(caller: Frame, callee: Frame, cards: Frame[]) {
  const from = { x: caller.x + caller.width, y: centreOf(caller).y };
  const to = { x: callee.x - 10, y: centreOf(callee).y };
  const between = cards.filter(({ x, width }) => x > from.x && x + width < to.x).sort((a, b) => a.x - b.x);
  // Arrows that start in different columns get separate tracks, so that they do not merge beside a card.
  const track = new Set(cards.filter(({ x }) => x < from.x).map(({ x }) => Math.round(x / CARD.width))).size % TRACKS;
  const gap = CLEARANCE + TRACK_WIDTH * track;
  const corners = [from];
  for (const card of between) {
    const last = corners.at(-1)!;
    if (card.x < last.x || !crosses(last, to, card)) continue;
    const column = between.filter(({ x, width }) => x < card.x + card.width && card.x < x + width);
    const lanes = [last.y, to.y, ...column.flatMap(({ y, height }) => [y - gap, y + height + gap])];
    const detour = (y: number) => Math.round(Math.abs(y - last.y) + Math.abs(y - to.y));
    const [y] = lanes
      .filter((lane) => !column.some((one) => covers(one, lane, lane)))
      .sort((a, b) => detour(a) - detour(b));
    const left = between.find(({ x }) => x >= last.x)!.x;
    const isClear = !between.some((one) => one.x >= left && one.x < card.x && covers(one, y, y));
    corners.push({ x: isClear ? left : card.x, y }, { x: card.x + card.width, y });
  }
  corners.push(to);
  const points = corners.slice(1).flatMap((end, index) => {
    const [start, x] = [corners[index], (corners[index].x + end.x) / 2];
    return bezier([start, { x, y: start.y }, { x, y: end.y }, end]).slice(1);
  });
  const [a, b] = corners.length > 2 ? corners.slice(1) : corners;
  const label =
    corners.length > 2
      ? { x: b.x - (CARD.width * (track + 2.2)) / (TRACKS + 1), y: b.y + CLEARANCE } // on the line, clear of the cards
      : { x: (a.x + b.x) / 2 + 4, y: (a.y + b.y) / 2 };
  return { points: [from, ...points, { x: callee.x - 1, y: to.y }], label };
}

const covers = (card: Frame, top: number, bottom: number) =>
  bottom > card.y - CLEARANCE && top < card.y + card.height + CLEARANCE;

// The curve is approximated by a smoothstep.
function crosses(from: Point, to: Point, card: Frame) {
  const heights = [card.x, card.x + card.width].map((x) => {
    const t = (x - from.x) / (to.x - from.x);
    return from.y + (to.y - from.y) * t * t * (3 - 2 * t);
  });
  return covers(card, Math.min(...heights), Math.max(...heights));
}
