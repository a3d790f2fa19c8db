// The messages between a site's page and its worker. sim/ui/_site/worker.py answers them.

import type { ScenarioFile, ScenarioInfo, StoredRun } from "../data/protocol";

/** The number of the message that says why the worker has stopped. */
export const FAILED = -1;

export interface Challenge {
  title: string;
  task: string;
  rules: string[];
  question: string;
  hints: string[];
}

export interface Grade {
  status: "passed" | "failed" | "rejected";
  sentences: string[];
  tests: { test: string; passed: boolean; measured: string }[];
  text: string;
}

export interface Started {
  opening: ScenarioInfo;
  challenge: Challenge | null;
}

/** A scenario or challenge. Those that the site lists come with the replies to the page's first requests. */
export interface Content {
  file: ScenarioFile;
  solution?: ScenarioFile | null;
  replies?: StoredRun & { start: Started };
}
