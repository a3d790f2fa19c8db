// Layout for machines shared by several services: one lane per machine, with one cell per service.

import {machineName, most, stack, sum} from "./bands.js";
import {overhang, placeHeads} from "./heads.js";

export function arrangeTogether(plan, bands) {
  const {em, structure} = plan;
  for (const band of bands) band.lines = band.rows.length;
  const names = namesOfLanes(plan, bands);
  const room = plan.width - plan.left;
  const right = Math.max(names.width, overhang(plan, room / structure.columns.length));
  const width = (room - right - 0.5 * em) / structure.columns.length;
  const columns = structure.columns.map((_, column) => ({
    column,
    width,
    x: plan.left + 0.5 * em + width * (column + 0.5),
  }));
  const top = placeHeads(plan, columns);
  const line = stack(plan, bands, top, 6.4 * em);
  for (const band of bands) {
    band.rows.forEach((row, at) => plan.machines.push(lane(plan, row, band.y + at * line, line, names.place)));
  }
  const lanes = new Map(plan.machines.map((machine) => [machine.row, machine]));
  plan.cells = structure.cells.map((cell) => cellIn(plan, lanes.get(cell.row), columns[cell.column], names.place));
}

// Names go below the cells if lanes are tall, else at their right end, else only to screen readers.
function namesOfLanes(plan, bands) {
  const {em, structure} = plan;
  const height = (plan.height - 5 * em) / sum(bands, (band) => band.lines + (bands.length > 1 ? 0.8 : 0));
  if (height > 4 * em) return {place: "under", width: 0.5 * em};
  if (height < 1.05 * em) return {place: "", width: 0.5 * em};
  return {place: "right", width: most(structure.rows, (row) => plan.measure(machineName(row), 0.85 * em)) + 0.9 * em};
}

function lane(plan, row, y, line, names) {
  const {em} = plan;
  const gap = Math.min(0.35 * em, line * 0.12);
  const place = {row, x: plan.left, y: y + gap / 2, width: plan.width - plan.left - 0.5 * em, height: line - gap};
  const text = machineName(plan.structure.rows[row]);
  if (names === "under") place.label = {x: place.x + 0.7 * em, y: place.y + place.height - 0.5 * em, text};
  if (names === "right") {
    place.label = {x: place.x + place.width - 0.5 * em, y: place.y + place.height / 2 + 0.3 * em, text, end: true};
  }
  return place;
}

function cellIn(plan, machine, column, names) {
  const {em} = plan;
  const between = Math.min(2 * em, column.width * (column.width < 3 * em ? 0.08 : 0.25));
  const width = Math.max(Math.min(column.width - between, 9 * em), 2);
  const margin = Math.min(0.5 * em, machine.height * 0.08);
  const height = machine.height - (names === "under" ? 1.4 * em : 0) - 2 * margin;
  return {x: column.x - width / 2, y: machine.y + margin, width, height};
}
