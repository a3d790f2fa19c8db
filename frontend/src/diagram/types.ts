// Types that the service view and the machine view share.

import type { Result } from "../data/protocol";
export interface Position {
  x: number;
  y: number;
}

export interface Size {
  width: number;
  height: number;
}

export type Rectangle = Position & Size;
export type MeasureText = (text: string, size: number) => number;
export interface Viewport extends Size {
  em: number;
  measure: MeasureText;
}

export type ViewName = "services" | "machines";
export type FaultMarks = Map<string, { label: string; dead: boolean }>;
/** A clickable part of a diagram. It has either `targets` for faults, or its own action `press`. */
export interface DiagramItem {
  element: SVGElement;
  name: string;
  kind?: string;
  targets?: string[];
  zone?: string;
  instances?: string[];
  first?: string;
  press?: () => void;
}

export interface MessagePath {
  curves: number[][];
  room?: number;
}

export type FindPath = (from: string | number, to: number) => MessagePath | null | undefined;
export interface Drawing {
  plan: Size & { em: number; zoom?: number; isDense?: boolean };
  items: DiagramItem[];
  pathOf: FindPath;
  showWindow(result: Result, index: number): void;
  showState(result: Result, time_s: number, marks: FaultMarks): void;
}

export interface View {
  layers: Element[];
  draw(viewport: Viewport, result: Result | null): Drawing;
  isStale(result: Result): boolean;
}
