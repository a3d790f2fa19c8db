// Places the column headings (service names) above the machines.

import type { Service } from "../../data/protocol";
import type { Column, Heading, MachineLayout } from "./types";
import { most } from "./zones";

// Place headings in one line if they fit, else staggered in two, else slanted. Return where the machines begin.
export function placeHeads(plan: MachineLayout, columns: Column[]) {
  const { em, width } = plan;
  const names = plan.structure.columns;
  const notes = names.map((_, column) => (plan.isDense ? "" : noteOf(plan, column)));
  const noted = notes.some(Boolean) ? 1 : 0;
  const fit = (lines: number) =>
    Math.min(...columns.map((column) => fitting(plan, names[column.column].name, lines * column.width - 0.8 * em)));
  const lines =
    [1, 2].find((count) => columns.every((column) => fits(plan, names[column.column], count * column.width))) ?? 0;
  const size = fit(lines || 1);
  const high = (1.2 + noted) * em;
  plan.callsBelow = lines !== 1; // there is no room for call lines above
  plan.arcs = lines === 1 ? 1.3 * em : 0;
  const longest = most(notes, (note, column) => plan.measure(`${names[column].name} ${note}`, size));
  const bottom = lines ? plan.arcs + lines * high : Math.min(0.72 * longest + 0.8 * em, 9 * em);
  columns.forEach(({ column, x }, at) => {
    const upper = lines === 2 && at % 2 === 0;
    const half = plan.measure(names[column].name, size) / 2;
    const head: Heading = {
      column,
      size,
      note: notes[column],
      slanted: !lines,
      x: lines ? Math.min(x, width - half - 2) : x,
      y: bottom - (lines ? noted * em + 0.15 * em : 0) - (upper ? high : 0),
    };
    if (upper) head.stem = `M${x} ${head.y + (notes[column] ? 1.3 : 0.3) * em}V${bottom + 0.2 * em}`;
    plan.heads.push(head);
  });
  return bottom + 0.5 * em;
}

// Return a heading's subtitle: the kind, unless it is a plain service, and how many machines share a position.
export function noteOf(plan: MachineLayout, column: number) {
  const { rows, columns, cells } = plan.structure;
  const { kind, name } = columns[column];
  const machines = most(cells, (cell) => (cell.column === column ? rows[cell.row].machines : 1));
  return [
    kind === "service" || kind === name ? "" : kind,
    plan.apart && machines > 1 ? `${machines} machines each` : "",
  ]
    .filter(Boolean)
    .join(", ");
}

const fits = (plan: MachineLayout, column: Service, width: number) =>
  plan.measure(column.name, 0.85 * plan.em) < width - 0.5 * plan.em;

// Return how far the last heading extends to the right of its column when headings are slanted.
export function overhang(plan: MachineLayout, each: number) {
  const { columns } = plan.structure;
  const last = columns.length - 1;
  if (columns.every((column) => fits(plan, column, 2 * each))) return 0;
  return Math.max(0.72 * plan.measure(`${columns[last].name} ${noteOf(plan, last)}`, plan.em) - each / 2, 0);
}

// Return the largest font size at which a text fits, or 0.85 em.
export function fitting(plan: MachineLayout, text: string, width: number) {
  const size = plan.em * 1.05;
  const needed = plan.measure(text, size);
  return Math.max(Math.min(size, (size * width) / needed), 0.85 * plan.em);
}
