// Layout of the machine view: machines are rows, services are columns. Computes geometry only. All lengths are in
// pixels; `em` is the font size, with which everything scales.

import type { Structure } from "../../data/protocol";
import type { MeasureText } from "../types";
import { callPaths } from "./call-paths";
import { arrangeDedicated } from "./dedicated-layout";
import { arrangeShared } from "./shared-layout";
import type { MachineLayout } from "./types";
import { bandsOf, most } from "./zones";

// `measure(text, size)` returns the width of a text. The plan has frames (regions and zones), machines, cells, heads
// (column headings), sources and calls.
export function arrange(structure: Structure, width: number, height: number, em: number, measure: MeasureText) {
  const plan: MachineLayout = {
    structure,
    width,
    height,
    em,
    measure,
    frames: [],
    machines: [],
    cells: [],
    heads: [],
    sources: [],
    calls: [],
    left: 0,
    arcs: 0,
  };
  const used = new Set(structure.cells.map((cell) => cell.row));
  const bands = bandsOf(structure.rows, used);
  plan.apart = used.size === structure.cells.length; // no machine runs two services
  plan.left = sourceWidth(plan);
  (plan.apart ? arrangeDedicated : arrangeShared)(plan, bands);
  placeSources(plan);
  plan.calls = callPaths(plan);
  return plan;
}

// Return whether a horizontal strip is enough: one source, few services, one or two machines each, one zone.
export function isFlat({ rows, columns, cells, sources }: Structure) {
  const machines = columns.map((_, column) => cells.filter((cell) => cell.column === column).length);
  const apart = new Set(cells.map((cell) => cell.row)).size === cells.length;
  const zones = new Set(cells.map((cell) => `${rows[cell.row].region}/${rows[cell.row].zone}`)).size;
  return apart && zones === 1 && columns.length < 5 && sources.length < 2 && Math.max(...machines) < 3;
}

// --- Sources, at the left ---

function sourceWidth(plan: MachineLayout) {
  const widest = most(plan.structure.sources, (source) => plan.measure(source.name, 0.95 * plan.em));
  return Math.min(Math.max(widest + 0.8 * plan.em, 5.2 * plan.em), plan.width * 0.25) + freeLane(plan);
}

function placeSources(plan: MachineLayout) {
  const { em } = plan;
  const { sources } = plan.structure;
  const top = Math.min(...plan.cells.map((cell) => cell.y));
  const bottom = most(plan.cells, (cell) => cell.y + cell.height);
  const each = Math.min((0.85 * plan.height) / sources.length, 8 * em);
  const radius = Math.max(Math.min(1.8 * em, (each - 1.6 * em) / 2), 0.5 * em);
  const middle = (top + bottom) / 2;
  sources.forEach((_, at) => {
    const y = Math.min(middle + (at - (sources.length - 1) / 2) * each, plan.height - radius - 1.5 * em);
    plan.sources.push({ x: (plan.left - 0.6 * em - freeLane(plan)) / 2, y, radius, named: each > 2.6 * em });
  });
}

// Reserve a lane for call lines to the right of several sources, or of one source that calls several services.
function freeLane({ structure, em }: MachineLayout) {
  const first = structure.sources[0]?.name;
  const called = new Set(structure.calls.filter((call) => call.from === first).map((call) => call.to));
  return structure.sources.length > 1 || called.size > 1 ? em : 0;
}
