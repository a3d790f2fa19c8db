// The geometry of the machine view, in pixels.

import type { Structure } from "../../data/protocol";
import type { Position, Rectangle, Viewport } from "../types";
/** The machines of one zone. */
export interface Band {
  region: string;
  zone: string;
  rows: number[];
  opens: boolean;
  closes: boolean;
  blocks: number[][];
  lines: number;
  extra?: number;
  head: number;
  gap: number;
  y: number;
  height: number;
}

export interface Slot {
  columns: number[];
  x: number;
  width: number;
}

export interface Column {
  column: number;
  x: number;
  width: number;
}

export interface ZoneFrame extends Rectangle {
  kind: string;
  name: string;
  rows: number[];
  head: number;
}

export interface MachineBox extends Rectangle {
  row: number;
  label?: Position & { text: string; size?: number; end?: boolean };
}

export interface CellBox extends Rectangle {
  beside?: number;
}

export interface Heading extends Position {
  column: number;
  size: number;
  note: string;
  inside?: boolean;
  slanted?: boolean;
  stem?: string;
}

export interface SourceCircle extends Position {
  radius: number;
  named: boolean;
}

export interface CallEnd extends Position {
  name: string;
  half: number;
  top: number;
  source?: boolean;
  place?: string;
}

export interface CallPath {
  from: string;
  to: string;
  names: string[];
  breakable: boolean;
  path: string;
}

export interface LaneLabels {
  place: string;
  width: number;
  size?: number;
  indent?: number;
}

export interface MachineLayout extends Viewport {
  structure: Structure;
  frames: ZoneFrame[];
  machines: MachineBox[];
  cells: CellBox[];
  heads: Heading[];
  sources: SourceCircle[];
  calls: CallPath[];
  left: number;
  arcs: number;
  apart?: boolean;
  stacked?: boolean;
  isDense?: boolean;
  callsBelow?: boolean;
}
