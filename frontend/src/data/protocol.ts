// The JSON that the page exchanges with sim/ui/page/serving/session.py. Stored reports and links use the same keys.

import type { Scenario } from "../generated/scenario";
import type { View } from "../state/view";

/** If `error` is set, the other fields may be missing. */
export type Reply<T> = T & { error?: string };
export interface Fault {
  do: string;
  target: string;
  at_s: number;
  for_s: number | null;
  zone?: boolean;
}

/** The user's changes to the scenario. */
export interface State {
  variant: string;
  set: Record<string, string>;
  acts: Fault[];
  sliders?: Record<string, number>;
}

export interface Query {
  state: State;
  before?: State | null;
  view: number | null;
  runs?: number;
  until_sure?: boolean;
  /** Whether to test the cause of any harm with reruns. */
  why?: boolean;
}

export type Period = [from_s: number, to_s: number];

/** Asks for tables of the first `runs` runs, or with a `period` of that time in them. */
export interface TableQuery {
  state: State;
  before?: State | null;
  runs: number;
  period: Period | null;
}

/** The first `names` columns are labels, and the others figures. */
export interface Table {
  title: string;
  headers: string[];
  rows: string[][];
  names: number;
  caption: string;
}

export interface Tables {
  tables: Table[];
  notes: string[];
}

/** Sums over all runs, one for each period. */
export interface StoredFlow {
  name: string;
  offered: number[];
  ok: number[];
  good: number[];
  latency_total_s: number[];
  histograms?: number[][];
}

/** Written by sim/ui/page/html_report/stored_periods.py. */
export interface StoredPeriods {
  edges_s: number[];
  runs: number;
  bins_per_octave: number;
  flows: StoredFlow[];
  resources: { name: string; used: number[]; capacity: number[] }[];
}

export interface ScenarioFile {
  name: string;
  text: string;
  changes: string[];
}

export interface Problem {
  line: number | null;
  text: string;
}

export type Path = (string | number)[];

/** Sets a value, given as data or as typed YAML. With neither, it removes the entry. */
export interface Edit {
  path: Path;
  value?: unknown;
  yaml?: string;
}

export interface Gesture {
  edits?: Edit[];
  /** Changes in the syntax of `--set`. */
  overrides?: string[];
  rename?: [section: string, old: string, name: string];
  /** Whether the change is made in all variants. */
  shared?: boolean;
  /** Whether the text derives from the opened file, and so may keep its includes, data files and plugins. */
  own?: boolean;
}

/** The baseline is the first variant. */
export interface Drawing {
  common: Partial<Scenario>;
  variants: [string, Partial<Scenario>][];
}

export interface DraftVersion {
  text: string;
  problems: Problem[];
  /** Missing if the text is not YAML. */
  content?: Drawing;
  /** What to simulate, with includes merged. Missing if there are problems. */
  file?: ScenarioFile & { id: string };
  /** The picture of a drawing that only lacks users or a service. */
  machines?: MachinePicture;
  needs_files?: boolean;
  is_writable?: boolean;
  /** Names the variants that a change for all of them has left as they were. */
  remark?: string;
  /** The file from which this text was read. */
  on_disk?: FileVersion;
  /** Whether the file has since become invalid. */
  is_outdated?: boolean;
}

/** The `stamp` tells a file's text from all others. */
export type FileVersion = Record<"path" | "text" | "stamp", string>;

export interface ScenarioInfo {
  /** `x-canvas.view`, as URL parameters. */
  view: Record<string, string>;
  title: string;
  scenario: string;
  path: string;
  baseline: string;
  variants: string[];
  file: ScenarioFile & { id: string };
  can: { act?: boolean; save?: boolean; trace?: boolean };
  acts: Record<string, { do: string; label: string }[]>;
  texts: { question?: string; predict?: string; look_at?: string };
  question?: string;
  notes?: string[];
  needs_files?: boolean;
}

export interface Control {
  key: string;
  label: string;
  kind: string;
  why: string;
  at: number;
  positions: { value: string; label: string }[];
}

export interface NumericSetting {
  key: string;
  label: string;
  value: string;
  place: number;
}

export interface Machine {
  name: string;
  zone: string;
  region: string;
  machines: number;
}

export interface Service {
  name: string;
  kind: string;
  depth: number;
  helpers?: string[];
}

/** The instances of one service (column) on one machine (row). */
export interface Cell {
  row: number;
  column: number;
  instances: string[];
  spare: number;
}

export interface Call {
  name: string;
  from: string;
  to: string;
  by_source: boolean;
}

/** The calls on one arrow. Each series has one value for each window of `Result.course`. */
export interface CallFlow extends Omit<Call, "name"> {
  /** The calls that began. */
  calls: number[];
  /** The calls that ended with a failure. */
  failed: number[];
  /** The calls that succeeded or failed; missing if none failed. */
  ended?: number[];
  /** The attempts that began; missing without retries and hedges, and in sampled runs. */
  attempts?: number[];
  hits?: number[];
  /** The attempts of the whole run. */
  tries: number;
}

/** A box of the view of machines, or a link. Written by sim/ui/report/picture/parts.py. */
export interface MachinePart {
  kind: "region" | "zone" | "vertex" | "link" | "machine" | "instance" | "clients";
  name: string;
  title: string;
  aside: string;
  /** What it stands for, such as `node app-1` or `link a → b`. */
  subjects: string[];
  meters: { label: string; title: string }[];
  box: [x: number, y: number, width: number, height: number] | null;
  path: [x: number, y: number][];
  /** The zone of a zone or a machine, or the two zones of a link. */
  zones: string[];
}

export interface MachinePicture {
  width: number;
  height: number;
  parts: MachinePart[];
  captions: string[];
  /** Other arrangements of the same parts, in the same order. */
  alternatives: { width: number; height: number; parts: Pick<MachinePart, "title" | "box" | "path">[] }[];
}

/** A fault, a saturated resource or a stale list of servers, with its periods at each subject. */
export interface PictureNote {
  tone: "fault" | "saturated" | "stale";
  word: string;
  text: string;
  spans: Record<string, Period[]>;
}

/** Series have one percentage for each window of `Result.course`. */
export interface MachineReadings {
  /** One series for each meter, in the order of the parts. */
  meters: number[][];
  /** By the name of a tile: its instance's share of the calls, or the lowest and highest share of several. */
  shares: Record<string, number[][]>;
  notes: PictureNote[];
  /** The view that shows the run's faults and saturated resources. */
  show: PictureView;
}

export type PictureView = "services" | "machines";

export interface Structure {
  machines?: MachinePicture;
  balancers?: [caller: string, by_source: boolean, callee: string, policy: string][];
  duration_s: number;
  warmup_s: number;
  rows: Machine[];
  columns: Service[];
  cells: Cell[];
  calls: Call[];
  sources: { name: string; place: string; objective_s: number | null }[];
  groups: { first: string; within: number | null }[];
  group_of: Record<string, number>;
  unfolded: number[];
  /** The services of each registry that has any. */
  listed?: Record<string, string[]>;
  /** The store of each copy that `per: region` has made, such as `db` for `db-eu`. */
  copies?: Record<string, string>;
  knobs: Control[];
}

/** One value per time window. A latency is null if there are too few requests, and negative if there was no reply. */
export interface TimeSeries {
  window_s: number;
  starts_s: number[];
  good: number[];
  late: number[];
  failed: number[];
  p50_s: (number | null)[];
  p99_s: (number | null)[];
  /** In a lesson, the mean latencies of one or two traffic classes, which are drawn instead of the percentiles. */
  means_s?: [name: string, values_s: (number | null)[]][];
  each: Record<string, number[]>;
}

export interface Cause {
  sentence: string;
  is_trouble: boolean;
  is_confirmed: boolean;
  /** Whether reruns were made. Until then, the sentence is the first row of Why. */
  is_tested?: boolean;
  can_be_tested?: boolean;
  chain: string[];
  culprits: string[];
  fix?: { sentence: string; changes: string[] } | null;
}

export interface Comparison {
  what: string;
  verdict: string;
  text: string;
  interval: string;
}

export interface Interval {
  name: string;
  kind: string;
  from_s: number;
  to_s: number;
}

export type Outage<T> = [subject: T, from_s: number, to_s: number, reason?: string];
export interface Messages {
  at_s: number[];
  route: number[];
  fate: number[];
  routes: [string | number, number][];
}

export interface Moment {
  at_s: number;
  kind: "fault" | "repair" | "reaction" | "violation";
  text: string;
  place: string;
}

export interface NetworkFault {
  condition: string;
  periods: [from_s: number, to_s: number][];
  directions: [senders: string[], receivers: string[]][];
}

export interface Countdown {
  ends_s: number;
  text: string;
}

/** A replicated log. `commit` is the label of the field that has its commit index. */
export interface LogValue {
  segments: [last: number, term: number][];
  commit: string;
  text: string;
}

export type FieldValue = string | number | string[] | Countdown | LogValue;

/** One value for each window of `Result.course`. */
export interface DesignChart {
  title: string;
  unit: "count" | "share" | "time";
  values: (number | null)[];
}

/** A window of the event log. sim/engine/control/log_entries.py describes the events. */
export interface StoredLog {
  from_s: number;
  until_s: number;
  events: [
    time_s: number,
    kind: "message" | "state" | "fault" | "wait",
    place: string,
    text: string,
    to: string | null,
    end_s: number | null,
    topic: string,
    state: Record<string, FieldValue | null> | null,
  ][];
  /** The style of each highlighted role, reply, field or event. */
  tones: Record<string, string>;
}

/** The replies to a page's first requests. `events` is there if the scenario opens with an open part. */
export interface StoredRun {
  start: { opening: ScenarioInfo };
  structure: Structure;
  ask: Result;
  draw: DraftVersion;
  events?: StoredLog;
}

export interface Result {
  growing?: false;
  answer: { text: string; aside: string };
  outlook: string;
  cause: Cause | null;
  changed: Comparison | null;
  against_file: Comparison | null;
  unsure: boolean;
  stopped: string;
  /** Of all requests in all runs. */
  p99_s: number | null;
  alerts: string[];
  lines: [string, string][];
  runs: number;
  of: number;
  view: number;
  views?: number[];
  squares: { replication: number; tone: string; text: string }[];
  course: TimeSeries;
  others: number[][];
  shaded: Interval[];
  events: [number, string][];
  moments: Moment[];
  network_faults: NetworkFault[];
  cells: Record<"present" | "waiting" | "busy", number[][]>;
  /** The mean latency at each service. */
  latencies_s?: Record<string, (number | null)[]>;
  /** The owner of each cache, with its hits and lookups in the measured part of the run. */
  caches?: [string, number, number][];
  flows: CallFlow[];
  machines?: MachineReadings;
  peak_backlogs?: Record<string, number>;
  charts?: DesignChart[];
  messages: Messages;
  one_in: number;
  unfolded: number[];
  out: Outage<string>[];
  hurt_instances: Outage<string>[];
}

/** The curves of a run that is still in progress. */
export interface PartialResult {
  growing: true;
  course: TimeSeries;
  view?: number;
  shaded?: Interval[];
}

export type Update = Reply<Result | PartialResult> & { busy?: string };
export interface Span {
  parent: number;
  who: string;
  what: string;
  in_store?: boolean;
  attempt: number;
  outcome: string;
  is_job?: boolean;
  /** How long a job waited in its queue, before `sent_s`. */
  queued_s?: number;
  sent_s: number;
  arrived_s: number | null;
  begun_s: number | null;
  ended_s: number | null;
  back_s: number | null;
}

export interface TraceQuery {
  state: State;
  view: number;
  at_s: number;
  slow: boolean;
}

export interface Trace {
  spans: Span[];
  source: string;
  sentence: string;
  started_s: number;
  took_s: number | null;
  faults?: string[];
  at_s?: number;
  slow?: boolean;
}

export interface Link {
  challenge?: ScenarioFile;
  id: string;
  file: ScenarioFile | null;
  state: State;
  labels: Record<string, string>;
  shown: View;
  at_s: number;
  view: number | null;
}

export interface StoredState {
  state: State;
  structure: number;
  point: Result;
  patch: string;
  others: Record<number, Partial<Result>>;
  changed: Record<number, Comparison>;
  log?: StoredLog | { error: string };
  evidence?: Tables;
  periods?: StoredPeriods | null;
  /** Who uses each part. */
  parts?: Record<string, Tables>;
  journeys?: Record<"slow" | "typical", (Trace | null)[]>;
}

export interface ReportData {
  opening: ScenarioInfo;
  drawing: Drawing;
  structures: Structure[];
  states: StoredState[];
}
