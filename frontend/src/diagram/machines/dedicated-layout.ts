// Layout for services on dedicated machines: one column per service, with its machines stacked vertically.

import type { Cell } from "../../data/protocol";
import { fitting, noteOf, placeHeads } from "./headings";
import type { Band, CellBox, MachineBox, MachineLayout, Slot } from "./types";
import { machineName, most, stack, sum } from "./zones";

const HEAD = 1.9; // height of a service heading between machines, in em

export function arrangeDedicated(plan: MachineLayout, bands: Band[]) {
  const { em, structure } = plan;
  const slots = slotsOf(plan);
  plan.stacked = slots.some((slot) => slot.columns.length > 1);
  const columns = slots.map((slot) => ({ ...slot, column: slot.columns[0] }));
  const top = plan.stacked ? 0.3 * em : placeHeads(plan, columns);
  for (const band of bands) {
    const cells = structure.cells
      .map((cell, index) => ({ ...cell, index }))
      .filter((cell) => band.rows.includes(cell.row));
    band.blocks = structure.columns.map((_, column) =>
      cells.filter((cell) => cell.column === column).map(({ index }) => index),
    );
    const names = most(slots, (slot) => slot.columns.filter((column) => band.blocks[column].length).length);
    band.extra = plan.stacked ? names * HEAD * em : 0;
  }
  const aside = machinesAside(plan, slots, bands, plan.height - top - (bands.length > 1 ? bands.length * 2 * em : 0));
  countLines(slots, bands, aside);
  const line = stack(plan, bands, top, 6 * em);
  for (const band of bands) for (const slot of slots) placeSlot(plan, band, slot, { line, aside });
}

// Lay out columns from left to right, as wide as their names and machines need. If there are too many, services of the
// same depth are stacked in one slot.
function slotsOf(plan: MachineLayout) {
  const { em } = plan;
  const { columns, cells } = plan.structure;
  const room = plan.width - plan.left;
  let groups = columns.map((_, column) => [column]);
  if (room / groups.length < 6.5 * em) {
    const depths = [...new Set(columns.map((column) => column.depth))].sort((a, b) => a - b);
    groups = depths.map((depth) => groups.flat().filter((column) => columns[column].depth === depth));
  }
  const name = (column: number) => plan.measure(columns[column].name, 0.85 * em) + 0.7 * em;
  const machines = (column: number) => cells.filter((cell) => cell.column === column);
  const needs = groups.map((group) =>
    Math.max(most(group, name), (most(group, (column) => machines(column).length) > 12 ? 15 : 3.4) * em),
  );
  const longest = (column: number) => most(machines(column), (cell) => nameWidth(plan, cell));
  const wishes = groups.map((group, at) => Math.max(needs[at], most(group, longest) + 7.6 * em));
  const shares = sum(wishes, (wish) => wish) <= room ? wishes : needs; // include the machine names if they fit
  const all = sum(shares, (share) => share);
  let x = plan.left;
  return groups.map((group, at) => {
    const width = (room * shares[at]) / all;
    x += width;
    return { columns: group, x: x - width / 2, width };
  });
}

const nameWidth = ({ em, measure, structure }: MachineLayout, cell: Cell) =>
  measure(machineName(structure.rows[cell.row]), 0.85 * em);

function countLines(slots: Slot[], bands: Band[], aside: number) {
  for (const band of bands)
    band.lines = most(slots, (slot) => sum(slot.columns, (column) => Math.ceil(band.blocks[column].length / aside)));
  return sum(bands, (band) => band.lines);
}

// Return the number of machines per line: one if they are then tall enough, else the number with the largest squares.
function machinesAside(plan: MachineLayout, slots: Slot[], bands: Band[], height: number) {
  const free = height - sum(bands, (band) => band.extra ?? 0);
  const longest = most(bands, (band) => most(band.blocks, (block) => block.length));
  const crowded = slots.find(
    (slot) => most(bands, (band) => most(slot.columns, (column) => band.blocks[column].length)) === longest,
  )!;
  let best = { side: 0, aside: 1 };
  for (let aside = 1; aside <= 40; aside++) {
    const high = free / countLines(slots, bands, aside);
    const wide = (crowded.width - plan.em) / aside;
    if (Math.min(high, wide) > best.side) best = { side: Math.min(high, wide), aside };
    if (high >= 2.1 * plan.em && wide >= high) break;
  }
  return best.aside === 1 || longest % (best.aside + 1) ? best.aside : best.aside + 1; // prefer full lines
}

// Place the machines of one band in one slot, centered vertically.
function placeSlot(plan: MachineLayout, band: Band, slot: Slot, { line, aside }: { line: number; aside: number }) {
  const blocks = slot.columns.filter((column) => band.blocks[column].length);
  const head = plan.stacked ? HEAD * plan.em : 0;
  const height = (column: number) => head + line * Math.ceil(band.blocks[column].length / aside);
  let y = band.y + (band.height - sum(blocks, height)) / 2;
  for (const column of blocks) {
    if (plan.stacked) plan.heads.push(headInside(plan, column, slot, y));
    placeMachines(plan, band.blocks[column], slot, { y: y + head, line, aside });
    y += height(column);
  }
}

function headInside(plan: MachineLayout, column: number, slot: Slot, y: number) {
  const { em } = plan;
  const { name } = plan.structure.columns[column];
  const size = Math.min(
    fitting(plan, name, slot.width - 0.5 * em),
    (em * (slot.width - 0.2 * em)) / plan.measure(name, em),
  );
  return { column, inside: true, note: noteOf(plan, column), x: slot.x, y: y + 1.25 * em, size };
}

// `cells` are indices into the structure's list of cells.
function placeMachines(
  plan: MachineLayout,
  cells: number[],
  slot: Slot,
  { y, line, aside }: { y: number; line: number; aside: number },
) {
  const { em, structure } = plan;
  const across = Math.min(aside, cells.length);
  const rowOf = (index: number) => structure.cells[index].row;
  const nameOf = (index: number) => machineName(structure.rows[rowOf(index)]);
  const longest = most(cells, (index) => nameWidth(plan, structure.cells[index]));
  const free = plan.stacked ? Math.min(1.7 * em, slot.width * 0.3) : Math.min(2.5 * em, slot.width * 0.15);
  const width = Math.min((slot.width - free) / across, Math.max(13 * em, longest + 6.5 * em));
  const gap = Math.min(0.5 * em, width * 0.12, line * 0.16);
  cells.forEach((index, at) => {
    const x = slot.x + ((at % across) - across / 2) * width + gap / 2;
    const top = y + Math.floor(at / across) * line + gap / 2;
    const machine = { row: rowOf(index), x, y: top, width: width - gap, height: line - gap };
    plan.machines.push(machine);
    plan.cells[index] = cellInside(plan, machine, nameOf(index), longest);
  });
}

// Place the cell of a single-service machine. The name goes below the cell, to its left, or is omitted. `longest` is the
// width of the longest neighboring name, so that either all of them are labeled or none.
function cellInside(plan: MachineLayout, frame: MachineBox, name: string, longest: number) {
  const { em } = plan;
  const margin = frame.height > 2.4 * em ? 0.35 * em : 0;
  const cell: CellBox = {
    x: frame.x + margin,
    y: frame.y + margin,
    width: frame.width - 2 * margin,
    height: frame.height - 2 * margin,
  };
  if (frame.height > 3.7 * em && longest < frame.width - em) {
    cell.height -= 1.3 * em;
    frame.label = { x: frame.x + 0.6 * em, y: frame.y + frame.height - 0.45 * em, text: name };
  } else if (frame.height > 1.15 * em && longest + 4.5 * em < frame.width) {
    frame.label = { x: cell.x + 0.5 * em, y: cell.y + cell.height / 2 + 0.3 * em, text: name };
    cell.beside = longest + em; // the count goes to the right of the name
  }
  return cell;
}
