// What the components can ask for. A report has only the required methods, `nearest` and `baselineOf`.

import type {
  Gesture,
  Link,
  Query,
  Reply,
  Result,
  ScenarioFile,
  ScenarioInfo,
  State,
  StoredLog,
  Structure,
  TableQuery,
  Tables,
  Trace,
  TraceQuery,
  Update,
} from "./protocol";
import type { RouteReply, ServerEvent } from "./transport";
export interface DataSource {
  open(): Promise<Reply<ScenarioInfo>>;
  structure(state: State): Promise<Reply<Structure>>;
  ask(query: Query, onUpdate: (update: Update) => Promise<void>): Promise<void>;
  look(query: Query): Promise<Result | null>;
  journey(query: TraceQuery): Promise<Trace | { error: string }>;
  /** Return the event log around a time. Stored data has only one window, which may lie elsewhere. */
  events(query: Omit<TraceQuery, "slow">): Promise<Reply<StoredLog> | { error: string }>;
  tables(query: TableQuery): Promise<Reply<Partial<Tables>>>;
  /** Return the tables of the flows that use the part `name`. */
  users(query: TableQuery & { name: string }): Promise<Reply<Partial<Tables>>>;
  /** Return the state that a state is always compared with, whatever was shown before it. */
  baselineOf?(state: State): State | null;
  overrides?(state: State): RouteReply<"overrides">;
  patch(state: State): RouteReply<"patch">;
  nearest?(link: Link): { state: State; lacks: string[] };
  numbers?(state: State): RouteReply<"numbers">;
  save?(state: State, name: string): RouteReply<"save">;
  saveFaults?(state: State): RouteReply<"save-faults">;
  visit?(file: ScenarioFile): RouteReply<"link">;
  /** Apply a gesture to a text; without one, describe the page's own scenario. */
  draw?(variant: string, gesture: Gesture, file?: ScenarioFile): RouteReply<"draw">;
  saveText?(file: ScenarioFile, stamp: string): RouteReply<"save-text">;
  isLinked?(): boolean;
  edit?(file: ScenarioFile, beforeId: string): RouteReply<"edit">;
  isEdited?(): boolean;
  revert?(): void;
  watch?(listener: (event: ServerEvent) => void): void;
}

export type LiveSource = Required<Omit<DataSource, "nearest" | "baselineOf">>;
