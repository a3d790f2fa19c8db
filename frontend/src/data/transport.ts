// All traffic between the page and the simulator goes through a Transport.

import type {
  DraftVersion,
  FileVersion,
  Gesture,
  NumericSetting,
  Period,
  Problem,
  Query,
  Reply,
  ScenarioFile,
  ScenarioInfo,
  StoredLog,
  Structure,
  Tables,
  Trace,
  Update,
} from "./protocol";
export interface Routes {
  open: ScenarioInfo;
  link: ScenarioInfo;
  edit: ScenarioInfo;
  check: { problems?: Problem[] };
  draw: DraftVersion;
  "save-text": { is_saved: boolean; on_disk: FileVersion };
  structure: Structure;
  numbers: { numbers: NumericSetting[] };
  journey: Trace;
  events: StoredLog;
  tables: Tables;
  users: Tables;
  overrides: { overrides: string[] };
  patch: { text: string };
  save: { variant: string };
  "save-faults": { faults: string[] };
}

export type RouteReply<R extends keyof Routes> = Promise<Reply<Routes[R]>>;
/** Parsed by `PageRequest` in sim/ui/page/serving/dispatch.py. */
export interface RequestBody extends Partial<Query> {
  file?: ScenarioFile | null;
  gesture?: Gesture;
  name?: string;
  tab?: string;
  at_s?: number;
  slow?: boolean;
  period?: Period | null;
}

/** The file was saved, controls were added, or the simulator stopped or returned. */
export type ServerEvent = "file" | "knobs" | "gone" | "back";

export interface Transport {
  /** Only the route "open" has no body. */
  request<R extends keyof Routes>(route: R, body?: RequestBody): RouteReply<R>;
  /** Simulate, and yield updates until the answer is complete or the signal aborts it. */
  ask(body: RequestBody, signal: AbortSignal): AsyncIterable<Update>;
  subscribe(listener: (event: ServerEvent) => void): void;
}

/** Thrown by a transport that cannot reach the simulator. */
export class Disconnected extends Error {}
