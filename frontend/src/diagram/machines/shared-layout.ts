// Layout for machines shared by several services: one lane per machine, with one cell per service.

import { overhang, placeHeads } from "./headings";
import type { Band, Column, LaneLabels, MachineBox, MachineLayout } from "./types";
import { machineName, most, stack, sum } from "./zones";

const SMALLEST_NAME_PX = 10;

export function arrangeShared(plan: MachineLayout, bands: Band[]) {
  const { em, structure } = plan;
  for (const band of bands) band.lines = band.rows.length;
  const names = namesOfLanes(plan, bands);
  plan.isDense = "size" in names;
  const inset = names.indent ?? 0;
  const room = plan.width - plan.left - inset;
  const right = Math.max(names.width, overhang(plan, room / structure.columns.length));
  const width = (room - right - 0.5 * em) / structure.columns.length;
  const columns = structure.columns.map((_, column) => ({
    column,
    width,
    x: plan.left + inset + 0.5 * em + width * (column + 0.5),
  }));
  const top = placeHeads(plan, columns);
  const line = stack(plan, bands, top, 6.4 * em);
  for (const band of bands) {
    band.rows.forEach((row, at) => {
      plan.machines.push(lane(plan, row, band.y + at * line, line, names));
    });
  }
  const lanes = new Map(plan.machines.map((machine) => [machine.row, machine]));
  plan.cells = structure.cells.map((cell) => cellIn(plan, lanes.get(cell.row)!, columns[cell.column], names.place));
}

// Names go below the cells if lanes are tall, else at their right end. With many machines they get smaller, and the
// zone names move to the left edge, which leaves all the height to the lanes.
// If even that is too little, only screen readers get them.
function namesOfLanes(plan: MachineLayout, bands: Band[]): LaneLabels {
  const { em, structure } = plan;
  const height = (plan.height - 5 * em) / sum(bands, (band) => band.lines + (bands.length > 1 ? 0.8 : 0));
  if (height > 4 * em) return { place: "under", width: 0.5 * em };
  const widest = (size: number) => most(structure.rows, (row) => plan.measure(machineName(row), size));
  if (height >= 1.5 * em) return { place: "right", width: widest(0.85 * em) + 0.9 * em };
  const size = Math.min((plan.height - 5.5 * em) / sum(bands, (band) => band.lines) - 1, 0.8 * em);
  if (size < SMALLEST_NAME_PX) return { place: "", width: 0.5 * em };
  const indent = bands.length > 1 ? 1.2 * em : 0;
  return { place: "right", size, indent, width: widest(size) + 0.9 * em };
}

function lane(plan: MachineLayout, row: number, y: number, line: number, names: LaneLabels) {
  const { em } = plan;
  const gap = Math.min(0.35 * em, line * 0.12);
  const x = plan.left + (names.indent ?? 0);
  const place: MachineBox = { row, x, y: y + gap / 2, width: plan.width - x - 0.5 * em, height: line - gap };
  const text = machineName(plan.structure.rows[row]);
  if (names.place === "under") place.label = { x: place.x + 0.7 * em, y: place.y + place.height - 0.5 * em, text };
  if (names.place === "right") {
    const size = Math.min(names.size ?? 0.85 * em, line);
    const y = place.y + place.height / 2 + 0.35 * size;
    place.label = { x: place.x + place.width - 0.5 * em, y, text, size, end: true };
  }
  return place;
}

function cellIn(plan: MachineLayout, machine: MachineBox, column: Column, names: string) {
  const { em } = plan;
  const between = Math.min(2 * em, column.width * (column.width < 3 * em ? 0.08 : 0.25));
  const width = Math.max(Math.min(column.width - between, 9 * em), 2);
  const margin = Math.min(0.5 * em, machine.height * 0.08);
  const height = machine.height - (names === "under" ? 1.4 * em : 0) - 2 * margin;
  return { x: column.x - width / 2, y: machine.y + margin, width, height };
}
