// The stored files of a site, and the messages between its pages and their worker. sim/ui/site writes both.

import type { LatencyAxis } from "../charts/axis-limits";
import type { Drawing, PictureView, ScenarioFile, ScenarioInfo, StoredRun, Table } from "../data/protocol";

/** The number of the message that says why the worker has stopped. */
export const FAILED = -1;

/** A key that a solution may change. An "open" one also takes typed values. "" means that it is not set. */
export interface Choice {
  key: string;
  label: string;
  kind: "slider" | "menu" | "open";
  value: string;
  initial: string;
  options: [value: string, label: string][];
}

/** A scenario, or the code of a lab. */
export interface Solution {
  text: string;
  choices: Choice[];
}

export interface Challenge {
  name: string;
  title: string;
  task: string;
  difficulty: string;
  is_lab: boolean;
  goals: { label: string; limit: string }[];
  prediction: { question: string; units: string[] } | null;
  hints: string[];
  file_name: string;
  start: Solution;
}

/** The measured value of a goal. */
export interface Score {
  value: string;
  detail: string;
  is_met: boolean | null;
}

export interface GradedTest {
  test: string;
  passed: boolean;
  measured: string;
  /** What was measured or logged about the harmed requests. */
  cause: string;
  tables: Table[];
  /** What repeats a failed test, and its worst run. */
  overrides: string[];
  run: number;
  /** The faults and operations of a shrunk counterexample. */
  steps: string[];
}

export interface Grade {
  status: "passed" | "failed" | "rejected";
  problems: string[];
  tests: GradedTest[];
  /** Why the intended solution works, once the challenge is solved. */
  explanation: string;
  /** For each goal, its score if only the grading measures it. */
  scores: (Score | null)[];
}

export interface CourseLink {
  kind: string;
  title: string;
  address: string;
}

/** The place of a lesson, an exercise or a notebook in the site's course. */
export interface CourseLinks {
  unit?: CourseLink;
  /** What the unit has after this lesson. */
  following?: CourseLink[];
}

export interface Notebook extends CourseLinks {
  title: string;
  text: Prose;
}

export interface Shown {
  opening: ScenarioInfo;
  drawing: Drawing;
  /** What the code of a lab printed. */
  output?: string;
}

export type Started = { opening: ScenarioInfo; challenge: null } | (Shown & { challenge: Challenge });

/** A scenario or challenge. Those that the site lists come with the replies to the page's first requests. */
export interface Content extends CourseLinks {
  file: ScenarioFile;
  replies?: Partial<StoredRun> & { start: Started };
  /** Only the site's own files have this, never a link. */
  example?: { title: string; question: string; code: string };
}

export type Prose = (string | { tag: keyof HTMLElementTagNameMap; children: Prose; [attribute: string]: unknown })[];

export interface Step {
  title: string;
  view: {
    variant: string;
    at: number;
    until: number;
    speed: number;
    open: string[];
    messages: boolean;
    show: PictureView;
  };
  text: Prose;
  answers: { text: string; is_right: boolean }[];
  /** One for each answer. */
  replies: Prose[];
  explanation: Prose;
  axis: LatencyAxis;
  slider: Slider | null;
}

export interface Slider {
  label: string;
  /** `run` is an index into the lesson's `runs`. */
  positions: { label: string; caption: Prose; view: Step["view"]; run: number }[];
}

export interface Lesson extends CourseLinks {
  title: string;
  steps: Step[];
  /** One for each step, then those that only sliders show. A step without a picture has null. */
  runs: (StoredRun | null)[];
  /** The name of the next lesson. */
  next?: string;
}
