// The `page` object that all components share: the current state, its incremental answer, undo history and notices.

import type {
  PartialResult,
  Period,
  PictureView,
  Query,
  Reply,
  Result,
  ScenarioInfo,
  State,
  Structure,
  Trace,
  Update,
} from "../data/protocol";
import type { DataSource } from "../data/source";
import type { ServerEvent } from "../data/transport";
import { Disconnected } from "../data/transport";
import { Clock } from "./clock";
import { Inside } from "./inside";
import { QueryScheduler } from "./query-scheduler";
import { partsOfColumn, rememberCopies } from "./view";

/** The selected variant with its sliders, and the variant that it is compared with. */
export interface Comparison {
  state: State;
  reference: string | null;
}

export interface UndoStep {
  shown: Comparison;
  /** Whether the step changes the scenario's text too, which the editor does. */
  isOfText?: boolean;
}

interface Editor {
  isShared: boolean;
  isBusy: boolean;
  hasOwnSliders: boolean;
  keepShown(): Promise<string>;
  restore(step: UndoStep): void;
}

/** Whether a key holds for all variants, which are comparable only under the same load and faults. As in editing/canvas.py. */
export const isCondition = (key: string) => key === "run.load" || key.split(".")[0] === "failures";

export type PageEvent =
  | "file"
  | "history"
  | "opened"
  | "state"
  | "structure"
  | "controls"
  | "result"
  | "clock"
  | "trace"
  | "notice"
  | "adding-runs"
  | "evidence"
  | "period"
  | "part"
  | "inside";

export interface SelectedPart {
  name: string;
  /** Whether it is a traffic class, which may have the name of a service. */
  isSource: boolean;
  /** Whether it is a machine or a link, with the name of a `MachinePart`. */
  isResource?: boolean;
}

const same = (a: unknown, b: unknown) => JSON.stringify(a) === JSON.stringify(b);

const ownState = (variant: string) => ({ variant, set: {}, acts: [] });

const systemOf = ({ knobs, ...system }: Structure) => system;

export class Page {
  readonly source: DataSource;
  readonly clock: Clock;
  readonly inside: Inside;
  info!: ScenarioInfo; // unset until the first "opened" event, like `state`
  state!: State;
  structure!: Structure; // unset until the first "structure" event
  result: Result | PartialResult | null = null; // the result shown now, complete or partial
  last: Result | null = null; // the last complete result
  hidesFuture = false; // the result, and all that follows the clock's time, wait until the user asks for them
  before: Result | null = null; // the result before the last change, drawn as a ghost curve
  view: number | null = null; // the run that the user selected
  reference: string | null = null; // the variant to compare with, instead of the state before the last change
  editor: Editor | null = null; // without one, sliders change all variants
  trace: Trace | null = null;
  period: Period | null = null; // the time that the charts zoom in on
  part: SelectedPart | null = null; // the part whose charts are shown
  isTestingCause = false; // whether the user has asked for reruns that have not ended yet
  isPredicting = false; // whether the picture withholds the results
  isAddingRuns = false; // whether runs are added until the comparison is conclusive
  notices = new Map<string, string>(); // topic → sentence
  reducedMotion = matchMedia("(prefers-reduced-motion: reduce)").matches;

  #chosenView: PictureView | null = null;
  #openingView: { view: PictureView; variant: string } | null = null;
  #listeners: Partial<Record<PageEvent, (() => void)[]>> = {};
  #past: UndoStep[] = [];
  #future: UndoStep[] = [];
  #gesture: string | null = null;
  #from: State | null = null; // the state before the last change
  #lastState: State | null = null; // the state of `last`
  #adopted: Comparison | null = null; // what remains after saving
  #undone: UndoStep[] = []; // what could be redone before the last step was recorded
  #played = "FILE"; // the arguments of `dsim play`
  #runs = 0; // number of runs made to reach a conclusive comparison
  #openings = 0; // only the reply to the latest one counts
  #wasGone = false;
  #scheduler;
  #asked: object | null = null; // the request whose trace was fetched last

  constructor(source: DataSource) {
    this.source = source;
    this.clock = new Clock(this);
    this.inside = new Inside(this);
    this.#scheduler = new QueryScheduler(this);
  }

  get can() {
    return this.info?.can ?? {};
  }

  // The view of the picture: the user's choice, or else the one that shows the trouble of the first result.
  get shown(): PictureView {
    return this.#chosenView ?? this.#openingView?.view ?? "services";
  }

  show(view: PictureView) {
    this.#chosenView = view;
    if (view === "machines" && this.inside.open.size) this.inside.show([]);
    this.emit("inside");
  }

  on(event: PageEvent, f: () => void) {
    (this.#listeners[event] ??= []).push(f);
    return () => (this.#listeners[event] = this.#listeners[event]?.filter((other) => other !== f));
  }

  emit(event: PageEvent) {
    for (const f of this.#listeners[event] ?? []) f();
  }

  // Load the file, initially and after each save. If it has an error, the page keeps the previous version.
  async open() {
    const request = ++this.#openings;
    const info = await this.request(this.source.open());
    if (!info || request !== this.#openings) return;
    this.notice(info.error, "file");
    if (!info.variants || (info.error && this.state)) return;
    if (this.trace) this.closeTrace(); // that request belongs to the old file
    this.info = info;
    const known = (variant: string) => info.variants.includes(variant);
    if (info.can.save) this.#played = location.port ? `${info.path} --port ${location.port}` : info.path;
    if (this.#adopted && known(this.#adopted.state.variant))
      [this.state, this.reference] = [this.#adopted.state, this.#adopted.reference];
    else if (!known(this.state?.variant)) this.state = ownState(info.baseline);
    this.#adopted = null;
    [this.#from, this.#gesture, this.before] = [null, null, this.last];
    if (!known(this.reference ?? "") || this.reference === this.state.variant) this.reference = null;
    if (this.reference) this.before = null;
    [this.isAddingRuns, this.isTestingCause, this.#runs] = [false, false, 0];
    this.emit("opened");
    this.#scheduler.ask();
  }

  // After all or part of the state was saved, continue with the new file and the unsaved rest of the state.
  adopt(left: Partial<State>, reference = this.reference) {
    this.#adopted = { state: { ...this.state, ...left }, reference };
    return this.open();
  }

  // The query to send to the data source.
  get query() {
    return {
      state: this.state,
      before: this.#compared,
      view: this.view,
      runs: this.#runs,
      until_sure: this.isAddingRuns,
      why: this.isTestingCause,
    };
  }

  get #compared() {
    if (this.source.baselineOf) return this.source.baselineOf(this.state);
    return this.reference ? this.stateOfOther(this.reference) : this.#from;
  }

  // Whether the comparison is with a given state, rather than with the one before the last change.
  get #hasFixedReference() {
    return Boolean(this.reference || this.source.baselineOf);
  }

  // The name of the grey curves.
  get nameOfBefore() {
    const variant = this.#compared?.variant;
    return variant && variant !== this.state.variant ? variant.replaceAll("_", " ") : "before";
  }

  // Return the state in which another variant is shown beside the selected one.
  stateOfOther(variant: string): State {
    const isShared = this.editor?.isShared ?? true;
    const set = Object.entries(this.state.set).filter(([key]) => isShared || isCondition(key));
    return { ...this.state, variant, set: Object.fromEntries(set) };
  }

  get comparison(): Comparison {
    return { state: this.state, reference: this.reference };
  }

  showComparison({ state, reference }: Comparison) {
    const isSame = state === this.state;
    this.reference = reference;
    if (isSame) this.before = null;
    this.#show(isSame ? { ...state } : state, isSame ? null : this.state);
  }

  compareWith(reference: string | null) {
    this.record({ shown: this.comparison });
    this.showComparison({ state: this.state, reference });
  }

  // Sliders that belong to the selected variant alone are written into it, so that they do not move to the next one.
  async selectVariant(variant: string) {
    if (variant !== this.state.variant && this.editor?.hasOwnSliders && (await this.editor.keepShown())) return;
    this.change(`variant ${variant}`, (state) => (state.variant = variant));
  }

  record(step: UndoStep) {
    this.#past.push(step);
    [this.#undone, this.#future, this.#gesture] = [this.#future, [], null];
    this.emit("history");
  }

  // Take a step out of the undo history, because it has changed nothing or cannot be taken back.
  forget(step: UndoStep) {
    if (this.#past.at(-1) === step && !this.#future.length) this.#future = this.#undone;
    [this.#past, this.#future] = [this.#past, this.#future].map((steps) => steps.filter((one) => one !== step));
    this.emit("history");
  }

  // Start or stop adding runs until the comparison is conclusive. Completed runs are kept.
  addRuns(on: boolean) {
    [this.isAddingRuns, this.#runs] = [on, this.last!.runs];
    this.notice("");
    this.emit("adding-runs");
    this.#scheduler.ask();
  }

  // Test the cause of the harm with reruns, as `--why` does.
  testCause() {
    this.isTestingCause = true;
    this.emit("adding-runs");
    this.#scheduler.ask();
  }

  // Handle the completion of the latest query.
  finishQuery({ until_sure, why }: Query) {
    if (why) {
      this.isTestingCause = false;
      this.emit("adding-runs");
    }
    if (!until_sure || !this.isAddingRuns) return;
    [this.isAddingRuns, this.#runs] = [false, this.last!.runs];
    const advice = "Any difference is small compared with the noise of a run; longer runs would show more.";
    if (this.last!.unsure && !this.notices.has("gone"))
      this.notice(`Still inconclusive after ${this.last!.runs} runs. ${advice}`);
    this.emit("adding-runs");
  }

  // `what` names the gesture. Repeats of one gesture, such as dragging a slider, belong to the same undo step.
  change(what: string, edit: (state: State) => void) {
    const next = structuredClone(this.state);
    edit(next);
    if (same(next, this.state)) return;
    const goesOn = what === this.#gesture;
    if (!goesOn) this.record({ shown: this.comparison });
    this.#gesture = what;
    this.#show(next, goesOn ? this.#from : this.state);
  }

  // Handle the release of a slider.
  settle() {
    this.#scheduler.hurry();
  }

  undo() {
    this.#step(this.#past, this.#future);
  }

  redo() {
    this.#step(this.#future, this.#past);
  }

  // Whether the last complete result belongs to the current state rather than an earlier one.
  get isAnswered() {
    return this.state === this.#lastState;
  }

  // Resolve once the current state has a complete result.
  answered() {
    return new Promise<void>((resolve) => {
      const check = () => this.last && this.structure && this.isAnswered && resolve(void stop());
      const stop = this.on("result", check);
      check();
    });
  }

  get canUndo() {
    return this.#past.length > 0;
  }

  get canRedo() {
    return this.#future.length > 0;
  }

  #step(here: UndoStep[], there: UndoStep[]) {
    const step = here.pop();
    if (!step) return;
    there.push(step);
    [this.#gesture, this.#undone] = [null, []];
    if (this.editor && (step.isOfText || this.editor.isBusy)) this.editor.restore(step);
    else {
      const wanted = step.shown;
      step.shown = this.comparison;
      this.showComparison(wanted);
    }
    this.emit("history");
  }

  #show(state: State, from: State | null) {
    if (from !== this.#from) this.before = from === this.#lastState ? this.last : null;
    if (this.reference === state.variant) this.reference = this.state.variant;
    if (this.#hasFixedReference) this.before = null;
    this.#from = from;
    this.state = state;
    [this.view, this.isAddingRuns, this.isTestingCause, this.#runs] = [null, false, false, 0];
    if (this.trace) this.closeTrace(); // that request belongs to the old state
    this.notice("");
    this.emit("state");
    this.#scheduler.ask();
  }

  withholdResults(isPredicting: boolean) {
    this.isPredicting = isPredicting;
    this.emit("clock");
  }

  selectRun(replication: number) {
    this.view = replication;
    this.#scheduler.ask();
  }

  // Set the structure of the next state to show. The system is redrawn only if the structure differs.
  setStructure(structure: Reply<Structure> | null) {
    if (!structure || structure.error) return;
    const differs = !this.structure || !same(systemOf(structure), systemOf(this.structure));
    this.structure = structure;
    rememberCopies(structure);
    if (differs) this.#dropMissingSelections();
    if (differs) this.emit("structure");
    this.emit("controls");
  }

  #dropMissingSelections() {
    const { period, part, structure } = this;
    const named = part?.isSource ? structure.sources : part?.isResource && (structure.machines?.parts ?? []);
    const names = named ? named.map(({ name }) => name) : structure.columns.flatMap(({ name }) => partsOfColumn(name));
    if (period && period[1] > structure.duration_s) this.selectPeriod(null);
    if (part && !names.includes(part.name)) this.selectPart(null);
  }

  selectPeriod(period: Period | null) {
    this.period = period;
    this.emit("period");
  }

  selectPart(part: SelectedPart | null) {
    if (same(part, this.part)) return;
    this.part = part;
    this.emit("part");
  }

  // Apply an update to a query's result, together with its structure.
  applyUpdate(update: Update, state: State, structure: Reply<Structure> | null) {
    this.notice(update.error, "answer");
    this.notice(update.busy, "busy");
    if (update.busy) return;
    if (!update.error && !update.growing) [this.last, this.#lastState] = [update, state];
    this.result = update.growing ? update : this.last;
    // While the user edits, the view stays. In a stored run, each variant opens in its own.
    const isNew = !this.#openingView || (!this.can.act && this.#openingView.variant !== state.variant);
    if (this.last && this.#lastState === state && isNew)
      this.#openingView = { view: this.last.machines?.show ?? "services", variant: state.variant };
    this.setStructure(structure);
    if (this.result && this.structure) this.emit("result");
    if (this.structure) this.clock.keepWithinRun();
    this.#matchGhost();
  }

  // Make the ghost curve show the same run as the current curves, and thus the same requests.
  async #matchGhost() {
    const { before, result, info, state: current } = this;
    const state = this.#compared;
    if (!state || !this.isAnswered || !result || result.growing || result !== this.last) return;
    if (this.#hasFixedReference ? !result.changed : !before || before.view === result.view) return;
    const ghost = await this.request(this.source.look({ state, view: result.view, runs: this.#runs }));
    if (!ghost || this.info !== info || this.state !== current || this.last !== result) return;
    this.before = ghost;
    this.emit("result");
  }

  seek(time_s: number) {
    this.clock.seek(time_s);
  }

  play(on: boolean) {
    this.clock.play(on);
  }

  async openTrace(at_s: number, slow: boolean) {
    const { state, last } = this;
    const asked = (this.#asked = {});
    const journey = await this.request(this.source.journey({ state, view: last!.view, at_s, slow }));
    if (!journey || asked !== this.#asked || state !== this.state) return; // superseded by a newer query
    if ("error" in journey) return this.notice(journey.error);
    this.trace = { ...journey, at_s, slow };
    this.emit("trace");
  }

  closeTrace() {
    this.trace = null;
    this.emit("trace");
  }

  // Show a notice to the user; without a sentence, clear the topic's notice.
  notice(sentence: string | false | undefined, topic = "said") {
    if ((this.notices.get(topic) ?? "") === (sentence || "")) return;
    if (sentence) this.notices.set(topic, sentence);
    else this.notices.delete(topic);
    this.emit("notice");
  }

  // Await the data source. If the server has stopped, show a notice and return null.
  async request<T>(promise: Promise<T>) {
    try {
      const answer = await promise;
      this.setDisconnected(false);
      return answer;
    } catch (error) {
      if (!(error instanceof Disconnected)) throw error;
      this.setDisconnected(true);
      return null;
    }
  }

  // Handle an event from the data source.
  async handleServerEvent(news: ServerEvent) {
    const isBack = news === "back" && this.#wasGone; // restarted, perhaps with another file
    if (news === "gone" || isBack) this.#wasGone = !isBack;
    if (news === "file" || isBack) {
      if (isBack || !this.source.isEdited?.()) await this.open();
      this.emit("file");
    } else if (news !== "knobs") this.setDisconnected(news === "gone");
    else if (this.isAnswered) this.setStructure(await this.request(this.source.structure(this.state)));
  }

  setDisconnected(isGone: boolean) {
    this.notice(isGone && `dsim play has stopped. Start it again: dsim play ${this.#played}`, "gone");
  }
}
