// Places the labels of events: a message's along its arrow, and any other beside its instance.

import { textWidth, wrap } from "../../common/text";
import type { LogEvent } from "../../data/event-log";
import { contains, keptWithin, moved, overlap, pointAlong, type Size } from "../board/geometry";
import type { Scene } from "../board/scene";
import type { Frame, Point } from "../model/zones";

const MAX_LABELS = 10;
const MAX_AVOIDED = 20; // among more arrows, a label cannot avoid them
export const LABEL = { font: 13.5, line: 17, width: 170, lines: 3 };
const SHARES = [0.5, 0.38, 0.62, 0.26, 0.74, 0.14, 0.86];
const SIDES = [1, -1, 0]; // beside the arrow if possible, so that its dots stay visible
const GAP = 2;

type Anchor = { event: LogEvent; text: string } & ({ points: Point[] } | { box: Frame });

/** Wrap a message's text. A long one is reduced to its beginning; a step shows all of it below the picture. */
export function labelLines(text: string, width: number, font: number, most: number) {
  const lines = wrap(text.slice(0, 400), width, font);
  if (lines.length <= most) return lines;
  const kept = lines.slice(0, Math.min(most - 1, 1));
  const rest = text.slice(kept[0]?.length ?? 0, 120).trimStart();
  const { length } = wrap(rest.replaceAll(" ", "\u00a0"), width - 1.4 * font, font)[0]; // it may end within a word
  return [...kept, `${rest.slice(0, length)}…`];
}

/** Labels never cover each other or what is `reserved`. Only the first may cover much of a tile. */
export function placeLabels(anchors: Anchor[], { obstacles, bounds }: Scene, reserved: Frame[]) {
  const trails = anchors.map((one) =>
    "points" in one && anchors.length <= MAX_AVOIDED ? one.points.filter((_, at) => at % 3 === 0) : [],
  );
  const taken = [...reserved];
  return anchors.slice(0, MAX_LABELS).flatMap((anchor, index) => {
    const free = candidates(anchor, bounds).filter(({ frame }) => !taken.some((other) => overlap(frame, other)));
    const covered = ({ frame }: { frame: Frame }) =>
      obstacles.reduce((sum, other) => sum + overlap(frame, other), 0) / (frame.width * frame.height);
    for (const tolerance of [0, 0.12, ...(index ? [] : [0.4, 2])]) {
      const options = free.filter((option) => covered(option) <= tolerance);
      if (!options.length) continue;
      const crossings = options.map(
        ({ frame }) =>
          trails.filter((trail, other) => other !== index && trail.some((point) => contains(frame, point))).length,
      );
      const best = options[crossings.indexOf(Math.min(...crossings))];
      taken.push(best.frame);
      return { event: anchor.event, ...best };
    }
    return [];
  });
}

function candidates(anchor: Anchor, bounds: Frame) {
  const { text } = anchor;
  const words = text.split(" ", 20).map((word) => textWidth(word, LABEL.font));
  return [LABEL.width, Math.min(Math.max(0.55 * LABEL.width, ...words), LABEL.width)].flatMap((room) => {
    const lines = labelLines(text, room, LABEL.font, LABEL.lines);
    const width = Math.max(...lines.map((line) => textWidth(line, LABEL.font))) + 12;
    const size = { width, height: LABEL.line * lines.length + 4 };
    const corners = "points" in anchor ? alongArrow(anchor.points, size) : aroundBox(anchor.box, size);
    return corners.map((corner) => ({ lines, frame: keptWithin({ ...corner, ...size }, bounds) }));
  });
}

function alongArrow(points: Point[], { width, height }: Size) {
  const angle = Math.atan2(points.at(-1)!.y - points[0].y, points.at(-1)!.x - points[0].x);
  const normal = { x: Math.sin(angle), y: -Math.cos(angle) };
  const distance = (Math.abs(normal.x) * width + Math.abs(normal.y) * height) / 2 + 4;
  return SIDES.flatMap((side) => {
    const corner = { x: side * distance * normal.x - width / 2, y: side * distance * normal.y - height / 2 };
    return SHARES.map((share) => moved(corner, pointAlong(points, share)));
  });
}

function aroundBox(box: Frame, { width, height }: Size) {
  const [right, bottom] = [box.x + box.width, box.y + box.height];
  return [
    ...[bottom + GAP, box.y - height - GAP].map((y) => ({ x: right - width, y })),
    ...[right + GAP, box.x - width - GAP].flatMap((x) => [box.y, bottom - height].map((y) => ({ x, y }))),
  ];
}
