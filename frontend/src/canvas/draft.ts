// The scenario text that is being edited, which is the canvas's only model.
//
// A gesture is drawn at once, from its edits. The simulator then writes it into the text and validates that. A gesture
// that would make a valid scenario invalid is taken back. Undo restores the earlier text itself.

import type { DraftVersion, Edit, Fault, Gesture, State } from "../data/protocol";
import type { LiveSource } from "../data/source";
import type { Page } from "../state/page";
import { draftKey, loadStored, store } from "../state/storage";
import { moveCardsIntoZones } from "./model/cards";
import { duplicateVariant } from "./model/parts";
import {
  at,
  type Design,
  differences,
  equal,
  LAYOUT,
  put,
  Refusal,
  remove,
  strings,
  unusedName,
  withEdits,
} from "./model/tree";
import { updateRegions } from "./model/zones";

const EMPTY = "scenario: design\nrun: {duration: 60s, warmup: 5s, replications: 5}\n";
const NEW_FILE = { name: "design.yaml", changes: [] };
const UNREACHABLE = "The simulator cannot be reached.";

/** `newId` identifies a new or uploaded scenario, which must not replace the opened file; otherwise it is 0. */
type Version = DraftVersion & { newId: number };

const simulated = ({ content, newId }: Version) => [newId, content?.variants, { ...content?.common, [LAYOUT]: null }];

export class Draft {
  readonly page: Page;
  version: Version = { text: "", problems: [], newId: 0 };
  /** The last refusal or confirmation. */
  message: { text: string; isError: boolean } | null = null;
  /** Counts changes, for React. */
  revision = 0;
  /** The text that was downloaded last. */
  downloaded = "";

  #source: LiveSource;
  #saved = this.version;
  #running = this.version;
  #variant = "";
  #isShared = new Map<string, boolean>();
  #pending: { variant: string; edits: Edit[] }[] = [];
  #changedKeys: string[] = [];
  #queue: Promise<unknown> = Promise.resolve();
  #saving: Promise<unknown> = Promise.resolve();
  #kept: State | null = null; // the state that is being written into the text
  #queued = 0;
  #isOpen = false; // until then, the stored draft is still to be restored
  #designs = new Map<string, Design>();
  #listeners = new Set<() => void>();

  constructor(page: Page, source: LiveSource) {
    this.page = page;
    this.#source = source;
    page.editor = this;
    addEventListener("beforeunload", (event) => {
      if (this.isModified && ![this.downloaded, EMPTY].includes(this.version.text)) event.preventDefault();
    });
    page.on("state", () => this.#select(page.state.variant));
    page.on("opened", () => {
      if (page.info.file.id !== this.#running.file?.id) this.#enqueue(() => this.#followFile());
    });
  }

  subscribe = (listener: () => void) => {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  };

  get variants() {
    return this.version.content?.variants.map(([name]) => name) ?? [];
  }

  get variant() {
    return this.variants.includes(this.#variant) ? this.#variant : (this.variants[0] ?? "");
  }

  /** Whether the other variants inherit the edits of this one. By default they inherit the baseline's. */
  get isShared() {
    return this.#isShared.get(this.variant) ?? this.variant === this.variants[0];
  }

  set isShared(isShared: boolean) {
    this.#isShared.set(this.variant, isShared);
    if (this.page.reference) this.page.compareWith(this.page.reference); // the sliders now reach other variants
    this.#notify();
  }

  get isValid() {
    return Boolean(this.version.file);
  }

  get isBusy() {
    return this.#queued > 0;
  }

  get isModified() {
    return this.version.text !== this.#saved.text;
  }

  /** Whether the page's results belong to this text. */
  get isRunning() {
    return this.version === this.#running || equal(simulated(this.version), simulated(this.#running));
  }

  /** Whether a new drawing has had no results yet. */
  get isBlank() {
    return Boolean(
      this.version.newId && !(this.#running.newId === this.version.newId && (this.isValid || this.design().traffic)),
    );
  }

  get canSave() {
    return Boolean(this.#saved.is_writable && !this.version.newId && !this.#source.isLinked());
  }

  get fileName() {
    return this.#file(this.version).name;
  }

  design(variant = this.variant): Design {
    if (!this.#designs.has(variant)) {
      const { common, variants = [] } = this.version.content ?? {};
      const edits = this.#pending.flatMap((one) =>
        one.edits.filter(({ path }) => one.variant === variant || path[0] === LAYOUT),
      );
      this.#designs.set(variant, withEdits({ ...new Map(variants).get(variant), ...common }, edits));
    }
    return this.#designs.get(variant)!;
  }

  /** Load the page's scenario, and any unsaved text from before a reload. */
  async open(isEmpty: boolean) {
    const kept = loadStored<Version>("sessionStorage", draftKey(this.page.info.file.id));
    await this.#enqueue(() => this.#followFile());
    this.#isOpen = true;
    if (kept) await this.setText(kept.text, kept.newId);
    else if (isEmpty) await this.#enqueue(() => this.#send({ text: EMPTY, newId: Date.now() }, {}, "", false));
  }

  /** Perform a gesture that changes a copy of the design. Resolve to its error, or "". */
  async change(mutate: (design: Design) => void) {
    const design = structuredClone(this.design());
    try {
      mutate(design);
      updateRegions(design);
      if (this.page.shown === "machines") moveCardsIntoZones(design);
    } catch (error) {
      if (error instanceof Refusal) return this.say(error.message);
      if (this.isValid) throw error;
      return this.say("Correct the errors in the YAML first.");
    }
    const edits = differences(this.design(), design);
    const error = edits.length ? await this.perform({ edits }) : "";
    return error && this.say(`Not changed: ${error}`);
  }

  /** Resolve to the gesture's error, or "". `selected` is the variant to show afterwards. */
  perform(gesture: Gesture, selected?: string) {
    const pending = { variant: this.variant, edits: gesture.edits ?? [] };
    // Variants are comparable only under the same faults.
    const shared =
      (gesture.shared ?? this.isShared) || Boolean(gesture.edits?.every(({ path }) => path[0] === "failures"));
    this.#pending.push(pending);
    this.#designs.clear();
    return this.#undoable(async () => {
      const error = await this.#send(this.version, { ...gesture, shared }, pending.variant, this.isValid);
      this.#pending.shift();
      if (error) return error;
      this.#variant = selected ?? this.#variant;
      this.#changedKeys.push(...pending.edits.map(({ path }) => path.join(".")));
      this.#changedKeys.push(...(gesture.overrides ?? []).map((override) => override.split("=")[0]));
      if (this.version.is_confined)
        this.say(`Changed only ${pending.variant}, because this does not fit the other variants.`, false);
      return "";
    });
  }

  async setText(text: string, newId = this.version.newId) {
    this.say(await this.#undoable(() => this.#send({ text, newId }, {}, "", false)));
  }

  /** Replace the drawing with an empty one, or with the text of another file. */
  startNew(text = EMPTY) {
    return this.setText(text, Date.now());
  }

  revert() {
    return this.setText(this.#saved.text, 0);
  }

  async duplicate() {
    const [original, design] = [this.variant, structuredClone(this.design())];
    const name = unusedName("variant", this.variants);
    duplicateVariant(design, original, name);
    this.page.reference = original;
    this.say(await this.perform({ edits: differences(this.design(), design) }, name));
  }

  /** Add a fault to all variants. The simulator writes its entry, since that may have to name machines. */
  async inject(fault: Fault) {
    await this.#queue;
    return this.#write({ variant: this.variant, set: {}, acts: [fault] }, true);
  }

  /** Write the sliders, the injected faults and the open parts into the text. Resolve to an error, or "". */
  async keepShown() {
    await this.#queue;
    const { state, inside } = this.page;
    if (!this.isValid) return "";
    if (Object.keys(state.set).length || state.acts.length) {
      this.#kept = state;
      const error = await this.#write(state);
      await this.#queue;
      this.#kept = null;
      if (error) return error;
      if (this.page.state === state) await this.page.adopt({ set: {}, acts: [] }); // the new text is not simulated
    }
    const [path, open] = [[LAYOUT, "view", "open"], [...inside.open]];
    if (equal(strings(at(this.design(), ...path)), open)) return "";
    return this.change((next) => (open.length ? put(next, path, open) : remove(next, path)));
  }

  async #write(state: State, shared?: boolean) {
    const reply = await this.page.request(this.#source.overrides(state));
    if (!reply || reply.error) return this.say(reply?.error ?? UNREACHABLE);
    const error = await this.perform({ overrides: reply.overrides, shared });
    return error && this.say(`Not changed: ${error}`);
  }

  async save() {
    this.#saving = this.keepShown().then((error) => error || this.#saveText());
    await this.#saving;
  }

  #saveText() {
    return this.#enqueue(async () => {
      const reply = await this.page.request(this.#source.saveText(this.#file(this.version), this.#saved.file!.id));
      if (!reply || reply.error) return this.say(reply?.error ?? UNREACHABLE);
      store("sessionStorage", draftKey(this.#saved.file!.id), null);
      this.#saved = this.#running = this.version;
      this.#source.revert();
      await this.page.adopt({ variant: this.variant });
      this.say(`Saved ${this.fileName}.`, false);
    });
  }

  /** Resolve to the text once all gestures so far have been written into it. */
  async settled() {
    await this.#saving;
    await this.#queue;
    return this.version.text;
  }

  say(text: string, isError = true) {
    this.message = text ? { text, isError } : null;
    this.#notify();
    return text;
  }

  #notify() {
    this.revision++;
    for (const listener of this.#listeners) listener();
  }

  #select(variant: string) {
    if (variant === this.#variant) return;
    this.#variant = variant;
    this.#notify();
  }

  #file({ text, newId }: Pick<Version, "text" | "newId">) {
    const { name, changes } = newId ? NEW_FILE : (this.#saved.file ?? NEW_FILE);
    return { name, changes, text };
  }

  async #send(base: Pick<Version, "text" | "newId">, gesture: Gesture, variant: string, mustBeValid: boolean) {
    const own = !base.newId && !this.#source.isLinked();
    const reply = await this.page.request(this.#source.draw(variant, { ...gesture, own }, this.#file(base)));
    if (!reply || reply.error) return reply?.error ?? UNREACHABLE;
    if (mustBeValid && reply.problems.length) return reply.problems[0].text;
    // The picture of an unfinished drawing stays until the first simulation replaces it.
    const machines = this.isBlank && base.newId === this.version.newId ? this.version.machines : undefined;
    this.version = { content: this.version.content, machines, ...reply, newId: base.newId };
    return "";
  }

  // The step is recorded before the work is done, so that an immediate Ctrl+Z undoes this step and no earlier one.
  #undoable(work: () => Promise<string>) {
    let other: [Version, string] | undefined;
    const swap = () =>
      this.#enqueue(async () => {
        if (other) [other, [this.version, this.#variant]] = [[this.version, this.#variant], other];
        this.message = null;
      });
    const forget = this.page.record(swap);
    this.message = null;
    return this.#enqueue(async () => {
      const before: [Version, string] = [this.version, this.#variant];
      const error = await work();
      if (this.version.text === before[0].text) forget();
      else other = before;
      return error;
    });
  }

  // Work runs in order. The text is simulated when no more is waiting.
  #enqueue<T>(work: () => Promise<T>) {
    this.#queued++;
    this.#notify();
    const done = this.#queue.then(work).finally(() => {
      this.#designs.clear();
      this.#notify();
    });
    this.#queue = done
      .then(() => (this.#queued === 1 ? this.#run() : undefined))
      .catch(reportError)
      .then(() => {
        this.#queued--;
        this.#notify();
      });
    return done;
  }

  async #followFile() {
    if (this.#source.isEdited()) return;
    const reply = await this.page.request(this.#source.draw("", {}));
    if (!reply || reply.error) return this.say(reply?.error ?? UNREACHABLE);
    if (reply.file?.id === this.#saved.file?.id && this.#saved.file) return;
    const loaded = { ...reply, newId: 0 };
    if (this.isModified) this.say("The file has changed on disk. Revert loads it; Download keeps your version.");
    else this.version = loaded;
    this.#saved = this.#running = loaded;
    this.#variant = this.page.state.variant;
  }

  async #run() {
    const { page, version } = this;
    const { file, text, newId } = version;
    if (!this.#saved.file) return;
    if (this.#isOpen) store("sessionStorage", draftKey(this.#saved.file.id), this.isModified ? { text, newId } : null);
    // Saving a variant under File would bypass the unsaved text.
    page.can.save &&= !this.isModified;
    if (!this.isModified && this.canSave) page.can.save = true;
    if (!file || (this.isModified && version.needs_files)) return;
    if (this.isRunning && (this.isModified || !this.#source.isEdited())) {
      page.info.file = file; // only positions or comments differ: links carry them, and the results stay
      return;
    }
    const isOtherScenario = newId !== this.#running.newId;
    if (this.isModified) {
      const reply = await page.request(this.#source.edit(file, isOtherScenario ? "" : this.#running.file!.id));
      if (!reply || reply.error) return this.say(reply?.error ?? UNREACHABLE);
    } else this.#source.revert();
    this.#running = version;
    if (isOtherScenario) {
      page.last = null;
      page.selectPeriod(null);
      page.clock.rewind();
    }
    await page.adopt(await this.#remainingState(isOtherScenario));
  }

  // Sliders and injected faults stay, unless they would hide an edit or refer to something that is gone.
  async #remainingState(isOtherScenario: boolean) {
    const changed = this.#changedKeys.splice(0);
    const isHiding = (key: string) =>
      changed.some((other) => `${key}.`.startsWith(`${other}.`) || other.startsWith(`${key}.`));
    const set = Object.entries(this.page.state.set).filter(([key]) => !isHiding(key));
    const state = { ...this.page.state, variant: this.variant, set: Object.fromEntries(set) };
    if (this.#kept && changed.length) return { ...state, set: {}, acts: [] };
    const needsCheck = set.length || state.acts.length || Object.keys(state.sliders ?? {}).length;
    const isStale = isOtherScenario || (needsCheck && (await this.page.request(this.#source.structure(state)))?.error);
    return isStale ? { ...state, set: {}, acts: [], sliders: {} } : state;
  }
}
