// The `page` object that all components share: the current state, its incremental answer, undo history and notices.
import { Asking } from "./asking.js";
import { Clock } from "./clock.js";

const same = (a, b) => JSON.stringify(a) === JSON.stringify(b);

const ownState = (variant) => ({ variant, set: {}, acts: [] });

const systemOf = ({ knobs, ...system }) => system;

export class Page {
  opening = null;
  structure = null;
  state = null;
  point = null; // what is shown now: complete, or growing
  last = null; // the last complete point
  before = null; // the point before the last change: the ghost
  view = null; // the run that somebody chose
  journeyed = null;
  insisting = false; // runs are added until the comparison is sure
  notices = new Map(); // topic → sentence
  calm = matchMedia("(prefers-reduced-motion: reduce)").matches;

  #listeners = {};
  #past = [];
  #future = [];
  #gesture = null;
  #from = null; // the state before the last change
  #lastState = null; // the state of `last`
  #adopted = null; // what the state is, now that it was saved
  #runs = 0; // as many as were made to be sure
  #wasGone = false;
  #asking;
  #asked = null; // the latest request whose way was asked for

  constructor(source) {
    this.source = source;
    this.clock = new Clock(this);
    this.#asking = new Asking(this);
  }

  get can() {
    return this.opening?.can ?? {};
  }

  on(event, f) {
    (this.#listeners[event] ??= []).push(f);
  }

  tell(event) {
    for (const f of this.#listeners[event] ?? []) f();
  }

  // Opens the file, and again when it was saved. With a mistake in it, the page goes on with what it had.
  async open() {
    const opening = await this.reach(this.source.open());
    if (!opening) return;
    this.notice(opening.error, "file");
    if (!opening.variants || (opening.error && this.state)) return;
    if (this.journeyed) this.closeJourney(); // that request belongs to the old file
    this.opening = opening;
    const known = (variant) => opening.variants.includes(variant);
    if (known(this.#adopted?.variant)) this.state = this.#adopted;
    else if (!known(this.state?.variant)) this.state = ownState(opening.baseline);
    this.#adopted = null;
    [this.#from, this.#gesture, this.before] = [null, null, this.last];
    [this.insisting, this.#runs] = [false, 0];
    this.tell("opened");
    this.#asking.ask();
  }

  // The state was saved, or a part of it: the page goes on with the file, and with what is left of the state.
  adopt(left) {
    this.#adopted = { ...this.state, ...left };
    this.open();
  }

  // What is asked of the source.
  get question() {
    return { state: this.state, before: this.#from, view: this.view, runs: this.#runs, until_sure: this.insisting };
  }

  // Adds runs until the comparison is sure, or stops that. The runs that were looked at stay.
  insist(on) {
    [this.insisting, this.#runs] = [on, this.last.runs];
    this.notice("");
    this.tell("insisting");
    this.#asking.ask();
  }

  // The source has said all that it has to say to the latest question.
  answered({ until_sure }) {
    if (!until_sure || !this.insisting) return;
    [this.insisting, this.#runs] = [false, this.last.runs];
    const advice = "Any difference is small compared with the noise of a run; longer runs would show more.";
    if (this.last.unsure && !this.notices.has("gone")) this.notice(`Still inconclusive after ${this.last.runs} runs. ${advice}`);
    this.tell("insisting");
  }

  // `what` names the gesture. The same gesture again, such as a slider that moves on, belongs to the same step of undo.
  change(what, edit) {
    const next = structuredClone(this.state);
    edit(next);
    if (same(next, this.state)) return;
    const goesOn = what === this.#gesture;
    if (!goesOn) this.#past.push(this.state);
    this.#future = [];
    this.#gesture = what;
    this.#show(next, goesOn ? this.#from : this.state);
  }

  // A slider was let go.
  settle() {
    this.#asking.hurry();
  }

  undo() {
    this.#step(this.#past, this.#future);
  }

  redo() {
    this.#step(this.#future, this.#past);
  }

  // The last complete answer is that of the state, not of one before it.
  get isAnswered() {
    return this.state === this.#lastState;
  }

  get canUndo() {
    return this.#past.length > 0;
  }

  get canRedo() {
    return this.#future.length > 0;
  }

  #step(here, there) {
    if (!here.length) return;
    there.push(this.state);
    this.#gesture = null;
    this.#show(here.pop(), this.state);
  }

  #show(state, from) {
    if (from !== this.#from) this.before = from === this.#lastState ? this.last : null;
    this.#from = from;
    this.state = state;
    [this.view, this.insisting, this.#runs] = [null, false, 0];
    if (this.journeyed) this.closeJourney(); // that request belongs to the old state
    this.notice("");
    this.tell("state");
    this.#asking.ask();
  }

  see(replication) {
    this.view = replication;
    this.#asking.ask();
  }

  // Takes the structure of the state that is shown next. The system is only drawn anew where it differs.
  build(structure) {
    if (!structure || structure.error) return;
    const differs = !this.structure || !same(systemOf(structure), systemOf(this.structure));
    this.structure = structure;
    if (differs) this.tell("structure");
    this.tell("knobs");
  }

  // Takes an update of the answer to a question, with the structure that belongs to it.
  take(update, state, structure) {
    this.notice(update.error, "answer");
    this.notice(update.busy, "busy");
    if (update.busy) return;
    if (!update.error && !update.growing) [this.last, this.#lastState] = [update, state];
    this.point = update.growing ? update : this.last;
    this.build(structure);
    if (this.point && this.structure) this.tell("point");
    this.#matchGhost();
  }

  // The ghost shows the same run as the curves: the same requests.
  async #matchGhost() {
    const { before, point } = this;
    if (!before || !this.#from || point !== this.last || before.view === point.view) return;
    const ghost = await this.reach(this.source.look({ state: this.#from, view: point.view }));
    if (!ghost || this.before !== before || this.last !== point) return;
    this.before = ghost;
    this.tell("point");
  }

  seek(time_s) {
    this.clock.seek(time_s);
  }

  play(on) {
    this.clock.play(on);
  }

  async journey(at_s, slow) {
    const { state, last } = this;
    const asked = (this.#asked = {});
    const journey = await this.reach(this.source.journey({ state, view: last.view, at_s, slow }));
    if (!journey || asked !== this.#asked || state !== this.state) return; // something newer was asked for
    if (journey.error) return this.notice(journey.error);
    this.journeyed = { ...journey, at_s, slow };
    this.tell("journey");
  }

  closeJourney() {
    this.journeyed = null;
    this.tell("journey");
  }

  // A sentence for people; without one, that of the topic goes away.
  notice(sentence, topic = "said") {
    if ((this.notices.get(topic) ?? "") === (sentence || "")) return;
    if (sentence) this.notices.set(topic, sentence);
    else this.notices.delete(topic);
    this.tell("notice");
  }

  // Waits for the source. Null if the server has ended, which the page then says.
  async reach(promise) {
    try {
      const answer = await promise;
      this.gone(false);
      return answer;
    } catch (error) {
      if (!error.gone) throw error;
      this.gone(true);
      return null;
    }
  }

  // News from the source.
  async hear(news) {
    const isBack = news === "back" && this.#wasGone; // started anew, perhaps with another file
    if (news === "gone" || isBack) this.#wasGone = !isBack;
    if (news === "file" || isBack) this.open();
    else if (news !== "knobs") this.gone(news === "gone");
    else if (this.isAnswered) this.build(await this.reach(this.source.structure(this.state)));
  }

  gone(isGone) {
    this.notice(isGone && `dsim play has stopped. Start it again: dsim play ${this.can.save ? this.opening.path : "FILE"}`, "gone");
  }
}
