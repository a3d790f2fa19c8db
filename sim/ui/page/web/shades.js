// Shades the intervals of faults, releases and the warm-up in the charts, and labels them in a strip above.
import { svg } from "./draw.js";

const ROWS = 3; // of names
const OFTEN = 4; // a fault that happens more often is named once
const LETTER = 0.53; // of the type size: about the width of a letter

// The rows of the strip: each name stands where its time begins, in the first row that is free there. Where all are
// taken, it stands a little later, but within its time. Names without a place are told under the pointer, and so are
// those that come again and again.
export function arrange(shaded, x, right, size) {
  const ends = [],
    placed = [];
  const times = (name) => shaded.filter((shade) => shade.name === name).length;
  const told = new Set();
  for (const shade of [...shaded].sort((a, b) => a.from_s - b.from_s)) {
    if (told.has(shade.name) && times(shade.name) > OFTEN) continue;
    told.add(shade.name);
    const width = (shade.name.length * LETTER + 0.9) * size;
    let left = Math.max(Math.min(x(shade.from_s), right - width), 0);
    let row = ends.findIndex((end) => end <= left);
    if (row < 0 && ends.length < ROWS) row = ends.length;
    if (row < 0) {
      row = ends.indexOf(Math.min(...ends));
      left = ends[row];
      if (left > x(shade.to_s) - 2 * size || left + width > right) continue;
    }
    ends[row] = left + width;
    placed.push({ ...shade, left, row });
  }
  return { placed, rows: ends.length };
}

// Behind the curves: the time of each fault and release. A short one stays visible.
export function shade(parent, shaded, { x, top, bottom }) {
  for (const { kind, from_s, to_s } of shaded) {
    if (kind === "warmup") continue;
    svg(
      "rect",
      { class: `shade ${kind}`, x: x(from_s), y: top, width: Math.max(x(to_s) - x(from_s), 2), height: bottom - top },
      parent,
    );
  }
}

// Above the curves: the length of each, the veil over the warm-up, and the names. What the control plane did is a small
// mark each, at the foot.
export function mark(parent, { shaded, events }, { x, top, bottom, strip, row, type, names }) {
  for (const { kind, from_s, to_s } of shaded) {
    const from = x(from_s),
      width = Math.max(x(to_s) - from, 2);
    svg("rect", { class: `cap ${kind}`, x: from, y: top - 3, width, height: 3 }, parent);
    if (kind === "warmup") svg("rect", { class: "veil", x: from, y: top, width, height: bottom - top }, parent);
  }
  for (const { name, kind, left, row: place } of names.placed) {
    svg("text", { class: `name ${kind}`, x: left, y: strip + place * row + type }, parent, name);
  }
  const marks = events.map(([at_s]) => `M${x(at_s).toFixed(1)} ${bottom}v${-0.4 * type}`).join("");
  if (marks) svg("path", { class: "event", d: marks }, parent);
}
