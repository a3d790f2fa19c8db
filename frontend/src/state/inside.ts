// Which parts are open, the event log around the clock's time, and the position in that log.

import { EventLog, type LogEvent } from "../data/event-log";
import type { Page } from "./page";
import { partsOfColumn } from "./view";

const SETTLE_MS = 80; // a window is requested once the user has stopped dragging the clock
const MIN_PLAY_S = 4; // if a window would be played in less wall-clock time, the picture shows averages instead

export class Inside {
  open: ReadonlySet<string> = new Set();
  hiddenTopics: ReadonlySet<string> = new Set();
  /** The latest window. It may belong to another time or run; see `isCurrent`. */
  log: EventLog | null = null;
  /** Why there is no log for the clock's time. */
  problem = "";
  isLoading = false;

  #page;
  #isListed = false;
  #openings = 0;
  #logRun = "";
  #exhaustedRun = ""; // the run for which no other window is available
  #stepped: LogEvent | null = null;
  #steps: LogEvent[] | null = null;
  #parts = new Map<string, string>();
  #timer = 0;
  #request: Promise<void> | null = null;

  constructor(page: Page) {
    this.#page = page;
    page.on("opened", () => this.#openings++);
    page.on("structure", () => this.#indexParts());
    for (const event of ["clock", "result", "inside"] as const) page.on(event, () => this.#follow());
  }

  show(open?: Iterable<string>, hiddenTopics?: Iterable<string>) {
    if (open) this.open = new Set(open);
    if (hiddenTopics) this.hiddenTopics = new Set(hiddenTopics);
    this.#changed();
  }

  toggle(part: string) {
    this.show(toggled(this.open, part));
    if (this.open.has(part)) this.#goToStoredWindow();
  }

  toggleTopic(topic: string) {
    this.show(undefined, toggled(this.hiddenTopics, topic));
  }

  /** Say whether the space-time diagram is visible. It needs the log even if no part is open. */
  setListed(isListed: boolean) {
    this.#isListed = isListed;
    this.#changed();
  }

  get isActive() {
    return this.open.size > 0 || this.#isListed || this.stepped !== null;
  }

  get isCurrent() {
    return this.#logRun === this.#run && Boolean(this.log?.covers(this.#page.clock.time_s));
  }

  /** The log from which the picture is drawn now, or null if it shows averages and sampled requests. */
  get shownLog() {
    return this.isActive && this.isCurrent && !this.#isTooFast ? this.log : null;
  }

  /** The event that the user has stepped to. Later events of the same time have not happened yet. */
  get stepped() {
    return this.#stepped?.time_s === this.#page.clock.time_s ? this.#stepped : null;
  }

  /** The index of the last event that has happened. */
  get cursor() {
    return this.stepped?.index ?? this.log?.indexAt(this.#page.clock.time_s) ?? -1;
  }

  /** The events that are drawn: those of the users and the open parts, or all between parts if none is open. */
  get steps() {
    const isShown = (place: string | null) =>
      place !== null && (this.open.has(this.partOf(place)) || (this.#hasFewSources && place.startsWith("source:")));
    return (this.#steps ??= (this.log?.events ?? []).filter(({ kind, topic, place, to, text }) => {
      if (!text || this.hiddenTopics.has(topic)) return false;
      if (kind !== "message") return kind === "fault" || (isShown(place) && this.partOf(place) !== place);
      return this.open.size ? isShown(place) || isShown(to) : this.partOf(place) !== this.partOf(to!);
    }));
  }

  /** Whether a part shows its instances. Users open together with any other part. */
  isOpen(part: string, isSource: boolean) {
    return this.open.has(part) || (isSource && this.open.size > 0 && this.#hasFewSources);
  }

  partOf(place: string) {
    return this.#parts.get(place) ?? place.replace("source:", "");
  }

  /** Go to the next or the previous event, or to the edge of the adjacent window if that has none. */
  async step(direction: 1 | -1) {
    const { clock } = this.#page;
    clock.play(false);
    if (!this.isCurrent) await this.#load(clock.time_s);
    if (!this.log || this.#logRun !== this.#run) return;
    const edge = () => (direction > 0 ? this.log!.until_s : this.log!.from_s);
    if (!this.#neighbour(direction) && edge() > 0 && edge() < clock.end_s) {
      await this.#load(edge());
      if (direction < 0) clock.seek(clock.time_s - 1e-9); // the events of this time have all been visited
    }
    const event = this.#neighbour(direction);
    event ? this.goTo(event) : clock.seek(edge());
  }

  goTo(event: LogEvent) {
    this.#stepped = event;
    this.#page.seek(event.time_s);
  }

  #neighbour(direction: 1 | -1) {
    const [cursor, steps] = [this.cursor, this.steps.filter(({ time_s }) => this.log!.covers(time_s))];
    if (direction > 0) return steps.find(({ index }) => index > cursor);
    return steps.findLast(({ index }) => index < cursor + (this.stepped ? 0 : 1));
  }

  get #hasFewSources() {
    return this.#page.structure?.sources.length <= 3;
  }

  get #run() {
    const { state, last } = this.#page;
    return JSON.stringify([this.#openings, state?.variant, state?.set, state?.acts, last?.view]);
  }

  get #isTooFast() {
    const { playing, speed, end_s } = this.#page.clock;
    const length_s = this.log ? this.log.until_s - this.log.from_s : end_s;
    return playing && length_s < end_s && length_s < MIN_PLAY_S * speed;
  }

  #indexParts() {
    const { cells, columns } = this.#page.structure;
    this.#parts = new Map(
      cells.flatMap(({ column, instances }) =>
        instances.map((name) => [name, partsOfColumn(columns[column].name).at(-1)!] as const),
      ),
    );
    const names = [...this.#parts.values(), ...this.#page.structure.sources.map(({ name }) => name)];
    this.show([...this.open].filter((name) => names.includes(name)));
  }

  #changed() {
    this.#steps = null;
    this.#page.emit("inside");
  }

  #follow() {
    const page = this.#page;
    const isNeeded = this.isActive && !this.isCurrent && !this.#isTooFast && this.#exhaustedRun !== this.#run;
    this.isLoading = isNeeded && !page.notices.has("answer");
    clearTimeout(this.#timer);
    if (this.isLoading && page.isAnswered && !this.#request)
      this.#timer = setTimeout(() => this.#load(page.clock.time_s), SETTLE_MS);
  }

  /** A report stores one window of the log. At any other time, the tiles of an opened part would be blank. */
  async #goToStoredWindow() {
    const page = this.#page;
    const isLive = Boolean(page.source.visit);
    if (isLive || !page.isAnswered) return;
    if (!this.isCurrent) await this.#load(page.clock.time_s);
    if (!this.log || this.#logRun !== this.#run || this.shownLog) return;
    page.clock.play(false);
    if (!this.isCurrent) page.seek((this.log.from_s + this.log.until_s) / 2);
  }

  async #load(at_s: number) {
    if (this.#exhaustedRun === this.#run || !this.#page.last) return;
    await (this.#request ??= this.#fetch(at_s));
  }

  async #fetch(at_s: number) {
    const [page, run] = [this.#page, this.#run];
    const reply = await page.request(page.source.events({ state: page.state, view: page.last!.view, at_s }));
    this.#request = null;
    if (run === this.#run) {
      const log = reply && "events" in reply ? new EventLog(reply) : null;
      [this.log, this.#logRun, this.#stepped] = [log, run, null];
      this.#exhaustedRun = log?.covers(at_s) ? "" : run;
      const range = log && `Messages are stored from ${log.from_s.toFixed(2)} to ${log.until_s.toFixed(2)} s only.`;
      this.problem = this.#exhaustedRun && (range ?? reply?.error ?? "");
    }
    this.#changed();
  }
}

const toggled = (names: ReadonlySet<string>, name: string) =>
  names.has(name) ? [...names].filter((other) => other !== name) : [...names, name];
