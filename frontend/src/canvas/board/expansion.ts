// Makes room for parts that are larger than a card. The stored positions stay those of the closed drawing.

import type { Frame, Point } from "../model/zones";
import type { Size } from "./geometry";

/** A rectangle of the closed drawing that needs `extra` room. */
export type Growth = Frame & { extra: Size };

const AXES = { x: "width", y: "height" } as const;

// Overlapping rectangles form a column or a row, which grows by as much as its largest member.
function bands(growths: Growth[], axis: "x" | "y") {
  const found: { start: number; end: number; extra: number }[] = [];
  for (const one of growths.filter(({ extra }) => extra[AXES[axis]] > 0).sort((a, b) => a[axis] - b[axis])) {
    const [start, end, extra] = [one[axis], one[axis] + one[AXES[axis]], one.extra[AXES[axis]]];
    const last = found.at(-1);
    if (last && start < last.end)
      Object.assign(last, { start, end: Math.min(end, last.end), extra: Math.max(extra, last.extra) });
    else found.push({ start, end, extra });
  }
  return found;
}

function shift(growths: Growth[], axis: "x" | "y", start: number, end: number) {
  const side = (band: { start: number; end: number }) => (start >= band.end ? 1 : end <= band.start ? -1 : 0);
  return bands(growths, axis).reduce((sum, band) => sum + (side(band) * band.extra) / 2, 0);
}

/** Return how far a rectangle's centre moves. Rows grow only within its column, unless `keepsRows`. */
export function displacement(growths: Growth[], { x, y, width, height }: Frame, keepsRows: boolean): Point {
  const column = growths.filter((one) => keepsRows || (one.x < x + width && x < one.x + one.width));
  return { x: shift(growths, "x", x, x + width), y: shift(column, "y", y, y + height) };
}
