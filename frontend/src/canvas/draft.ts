// The scenario text that is being edited, which is the canvas's only model.
//
// A gesture is drawn at once, from its edits. The simulator then writes it into the text and validates that. A gesture
// that would make a valid scenario invalid is taken back. All work that needs the simulator runs in order, in one queue.

import type { Edit, Fault, FileVersion, Gesture, State } from "../data/protocol";
import type { LiveSource } from "../data/source";
import { type Comparison, isCondition, type Page, type UndoStep } from "../state/page";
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
import { EditedText, type Snapshot, type TextChange } from "./text/edited-text";
import { SimulatedText, UNREACHABLE, type Version } from "./text/simulated-text";

const EMPTY = "scenario: design\nrun: {duration: 60s, warmup: 5s, replications: 5}\n";
const NEW_FILE = { name: "design.yaml", changes: [] };
const PAUSE_MS = 350; // time without typing after which the text is read
const MERGED = "The file changed on disk, and that change was merged with your edits.";
const OTHER_FILE = "dsim play now has another file. Your unsaved text stays here as a new drawing; Download keeps it.";

type TextStep = UndoStep & { change?: TextChange };

export class Draft {
  readonly page: Page;
  /** The text as the simulator read it last. */
  version: Version = { text: "", problems: [], newId: 0 };
  /** The last refusal or confirmation. */
  message: { text: string; isError: boolean } | null = null;
  /** Counts changes, for React. */
  revision = 0;
  /** The text that was downloaded last. */
  downloaded = "";

  #source: LiveSource;
  #edited = new EditedText();
  #simulated: SimulatedText;
  #variant = "";
  #isShared = true;
  #pending: { variant: string; edits: Edit[] }[] = [];
  #typing: { step: TextStep; timer: number } | null = null;
  #isUnread = false; // whether the simulator has to read the text again, although it has not changed
  #readings = 0; // counts the changes of the design that were no gestures
  #queue: Promise<unknown> = Promise.resolve();
  #saving: Promise<unknown> = Promise.resolve();
  #queued = 0;
  #designs = new Map<string, Design>();
  #listeners = new Set<() => void>();

  constructor(page: Page, source: LiveSource) {
    this.page = page;
    this.#source = source;
    this.#simulated = new SimulatedText(page, source);
    page.editor = this;
    addEventListener("beforeunload", (event) => {
      if (this.isModified && ![this.downloaded, EMPTY].includes(this.text)) event.preventDefault();
    });
    page.on("state", () => {
      this.#variant = page.state.variant;
      this.#simulated.wanted = null;
      this.#notify();
    });
    page.on("file", () => this.#enqueue(() => this.#followFile()));
    page.on("opened", () => {
      if (page.info.file.id !== this.#simulated.running.file?.id) this.#enqueue(() => this.#followFile());
    });
  }

  subscribe = (listener: () => void) => {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  };

  get text() {
    return this.#edited.now.text;
  }

  get conflict() {
    return this.#edited.conflict;
  }

  get variants() {
    return this.version.content?.variants.map(([name]) => name) ?? [];
  }

  get variant() {
    return this.variants.includes(this.#variant) ? this.#variant : (this.variants[0] ?? "");
  }

  /** Whether edits and sliders reach all variants, or only the selected one. */
  get isShared() {
    return this.#isShared;
  }

  set isShared(isShared: boolean) {
    this.#isShared = isShared;
    if (this.page.reference) this.page.showComparison(this.page.comparison); // the sliders now reach other variants
    this.#notify();
  }

  /** Whether there are sliders that belong to the selected variant alone. */
  get hasOwnSliders() {
    return !this.#isShared && !Object.keys(this.page.state.set).every(isCondition);
  }

  get isValid() {
    return Boolean(this.version.file);
  }

  get isBusy() {
    return this.#queued > 0;
  }

  get isModified() {
    return this.#edited.isModified;
  }

  /** Whether the page's results belong to this text. */
  get isRunning() {
    return this.#simulated.isRunning(this.version);
  }

  /** Whether a new drawing has had no results yet. */
  get isBlank() {
    const { newId } = this.version;
    return Boolean(newId && !(this.#simulated.running.newId === newId && (this.isValid || this.design().traffic)));
  }

  get canSave() {
    return Boolean(this.#simulated.opened.is_writable && !this.#edited.now.newId && !this.#source.isLinked());
  }

  get fileName() {
    return this.#file.name;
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
    await this.#enqueue(async () => {
      await this.#followFile();
      const key = draftKey(this.#edited.onDisk.path);
      const kept = loadStored<Snapshot & { shown: Comparison }>("sessionStorage", key);
      this.#isShared = loadStored<boolean>("sessionStorage", `scope of ${key}`) ?? true;
      if (kept) {
        this.#edited.change({ text: kept.text, base: kept.base, newId: kept.newId });
        this.#want(kept.shown);
        if (this.text !== kept.text) this.say(MERGED, false);
      } else if (isEmpty) this.#edited.change({ text: EMPTY, newId: Date.now() });
      this.subscribe(() => this.#store());
      await this.#read();
    });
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

  /** Resolve to the gesture's error, or "". Afterwards `selected` is shown, and compared with `reference`. */
  perform(gesture: Gesture, selected?: string, reference?: string) {
    const pending = { variant: this.variant, edits: gesture.edits ?? [] };
    const [shared, readings] = [this.#isShared, this.#readings];
    this.#pending.push(pending);
    this.#designs.clear();
    return this.#undoable(async () => {
      const replacesList = pending.edits.some(({ path, value }) => path[0] !== LAYOUT && Array.isArray(value));
      const found =
        replacesList && readings !== this.#readings
          ? "the text changed at the same moment. Try again."
          : await this.#draw({ ...gesture, shared }, pending.variant);
      this.#pending.shift();
      if (typeof found === "string") return found;
      const { state, reference: compared } = this.#simulated.comparison;
      if (selected) this.#want({ state: { ...state, variant: selected }, reference: reference ?? compared });
      this.#simulated.changedKeys.push(
        ...pending.edits.map(({ path }) => path.join(".")),
        ...(gesture.overrides ?? []).map((override) => override.split("=")[0]),
      );
      if (found.remark) this.say(found.remark, false);
      this.version = found;
      return { text: found.text };
    });
  }

  /** Take the editor's text at each keystroke. What is typed without a pause is one undo step. */
  type(text: string) {
    clearTimeout(this.#typing?.timer);
    const step = this.#typing?.step ?? this.#record();
    const { before, after } = this.#edited.change({ text });
    step.change = { before: step.change?.before ?? before, after };
    this.#typing = { step, timer: setTimeout(() => this.endTyping(), PAUSE_MS) };
    if (this.#edited.now !== after) this.endTyping(); // a conflict has gone, and the merge is no part of this step
    this.say("");
  }

  endTyping() {
    if (!this.#typing) return;
    clearTimeout(this.#typing.timer);
    this.#typing = null;
    this.#enqueue(async () => {});
  }

  async setText(text: string, newId = this.#edited.now.newId) {
    await this.#undoable(async () => ({ text, newId }));
  }

  /** Replace the drawing with an empty one, or with the text of another file. */
  startNew(text = EMPTY) {
    return this.setText(text, Date.now());
  }

  revert() {
    return this.#undoable(async () => ({ text: this.#edited.onDisk.text, base: this.#edited.onDisk.text }));
  }

  /** Settle the conflict that the user sees. If the file changes again first, the new conflict is shown instead. */
  choose(side: "mine" | "theirs") {
    const seen = this.conflict!;
    return this.#undoable(async () =>
      equal(this.conflict, seen) ? { text: seen[side], base: this.#edited.onDisk.text } : {},
    );
  }

  /** Undo or redo a step. It then holds what it replaced. */
  restore(step: TextStep) {
    this.#enqueue(async () => {
      this.endTyping();
      const inverse = step.change && this.#edited.takeBack(step.change);
      if (inverse === null) {
        this.page.forget(step);
        return this.say("This step cannot be taken back, because the file has changed on disk in the same place.");
      }
      const wanted = step.shown;
      [step.change, step.shown, this.message] = [inverse, this.#shown, null];
      this.#want(wanted);
    });
  }

  /** Copy the selected variant. Further edits are for the copy, which is compared with its original. */
  async duplicate() {
    const [original, design] = [this.variant, structuredClone(this.design())];
    const name = unusedName("variant", this.variants);
    duplicateVariant(design, original, name);
    const done = this.perform({ edits: differences(this.design(), design) }, name, original);
    this.#isShared = false;
    this.say(await done);
  }

  /** Add a fault to all variants. The simulator writes its entry, since that may have to name machines. */
  async inject(fault: Fault) {
    await this.#idle();
    return this.#write({ variant: this.variant, set: {}, acts: [fault] });
  }

  /** Write the sliders, the injected faults and the open parts into the text. Resolve to an error, or "". */
  async keepShown() {
    await this.#idle();
    const { state, inside } = this.page;
    if (!this.isValid) return "";
    if (Object.keys(state.set).length || state.acts.length) {
      this.#simulated.isKeeping = true;
      const error = await this.#write(state);
      await this.#idle();
      this.#simulated.isKeeping = false;
      if (error) return error;
      if (this.page.state === state) await this.page.adopt({ set: {}, acts: [] }); // the new text is not simulated
    }
    const [path, open] = [[LAYOUT, "view", "open"], [...inside.open]];
    if (equal(strings(at(this.design(), ...path)), open)) return "";
    return this.change((next) => (open.length ? put(next, path, open) : remove(next, path)));
  }

  async #write(state: State) {
    const reply = await this.page.request(this.#source.overrides(state));
    if (!reply || reply.error) return this.say(reply?.error ?? UNREACHABLE);
    const error = await this.perform({ overrides: reply.overrides });
    return error && this.say(`Not changed: ${error}`);
  }

  async save() {
    this.#saving = this.keepShown().then((error) => error || this.#enqueue(() => this.#saveText()));
    await this.#saving;
  }

  async #saveText() {
    if (this.conflict) return this.say("Nothing was saved. Choose first which lines to keep.");
    const [file, version] = [this.#file, this.version];
    const reply = await this.page.request(this.#source.saveText(file, this.#edited.onDisk.stamp));
    if (!reply || reply.error) return this.say(`Nothing was saved. ${reply?.error ?? UNREACHABLE}`);
    if (!reply.is_saved) {
      this.#follow(reply.on_disk);
      return this.say(this.conflict ? "" : `Nothing was saved yet. ${MERGED} Check it, and save again.`);
    }
    this.#edited.confirmSaved(reply.on_disk);
    if (version.text === file.text) {
      this.#simulated.opened = this.#simulated.running = version;
      this.#source.revert();
      await this.page.adopt({ variant: this.variant });
    }
    if (!this.isModified) this.say(`Saved ${file.name}.`, false);
  }

  /** Resolve to the text once all gestures so far have been written into it. */
  async settled() {
    await this.#saving;
    await this.#idle();
    return this.text;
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

  get #file() {
    const { text, newId } = this.#edited.now;
    const { name, changes } = newId ? NEW_FILE : (this.#simulated.opened.file ?? NEW_FILE);
    return { name, changes, text };
  }

  get #shown(): Comparison {
    const { state, reference } = this.#simulated.comparison;
    return { state: { ...state, variant: this.#variant }, reference };
  }

  #want(shown: Comparison) {
    [this.#simulated.wanted, this.#variant] = [shown, shown.state.variant];
  }

  #store() {
    const key = draftKey(this.#edited.onDisk.path);
    store("sessionStorage", key, this.isModified ? { ...this.#edited.now, shown: this.#shown } : null);
    store("sessionStorage", `scope of ${key}`, this.#isShared);
  }

  /** Resolve to the version after a gesture, or to an error. If the user types meanwhile, it is made again. */
  async #draw(gesture: Gesture, variant: string): Promise<Version | string> {
    const { now } = this.#edited;
    const own = !now.newId && !this.#source.isLinked();
    const reply = await this.page.request(this.#source.draw(variant, { ...gesture, own }, this.#file));
    if (now !== this.#edited.now) return this.#draw(gesture, variant);
    if (!reply || reply.error) return reply?.error ?? UNREACHABLE;
    if (reply.text !== now.text && this.isValid && reply.problems.length) return reply.problems[0].text;
    // The picture of an unfinished drawing stays until the first simulation replaces it.
    const machines = this.isBlank && now.newId === this.version.newId ? this.version.machines : undefined;
    return { content: this.version.content, machines, ...reply, newId: now.newId };
  }

  async #read() {
    const { text, newId } = this.#edited.now;
    if (!this.#isUnread && this.version.text === text && this.version.newId === newId) return;
    const found = await this.#draw({}, "");
    this.#isUnread = typeof found === "string";
    this.#replaceVersion(
      typeof found === "string"
        ? { ...this.#edited.now, content: this.version.content, problems: [{ line: null, text: found }] }
        : found,
    );
  }

  // For changes that were no gestures. After Undo or a reload, the wanted sliders already belong to the new text.
  #replaceVersion(version: Version) {
    const released = this.#simulated.wanted ? [] : this.#simulated.releaseSliders(this.version, version);
    if (released.length) this.say(`The text now sets ${released.join(" and ")}, which replaces the slider.`, false);
    this.version = version;
    this.#readings++;
    this.#designs.clear();
  }

  #record() {
    const step: TextStep = { shown: this.#shown, isOfText: true };
    this.page.record(step);
    return step;
  }

  // The step is recorded before the work is done, so that an immediate Ctrl+Z undoes this step and no earlier one.
  #undoable(work: () => Promise<Partial<Snapshot> | string>) {
    this.endTyping();
    const step = this.#record();
    this.message = null;
    return this.#enqueue(async () => {
      step.shown = this.#shown;
      const found = await work();
      this.endTyping();
      step.change = typeof found === "string" ? undefined : this.#edited.change(found);
      if (equal(step.change?.before, step.change?.after)) this.page.forget(step);
      return typeof found === "string" ? found : "";
    });
  }

  // Work runs in order, each on a text that has been read. The text is simulated when no more is waiting.
  #enqueue<T>(work: () => Promise<T>) {
    this.#queued++;
    this.#notify();
    const done = this.#queue.then(work).finally(async () => {
      if (this.#simulated.opened.file) await this.#read();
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

  async #idle() {
    this.endTyping();
    while (this.isBusy) await this.#queue;
  }

  async #followFile() {
    const reply = await this.page.request(this.#source.draw("", {}));
    if (!reply || reply.error) return this.say(reply?.error ?? UNREACHABLE);
    if (this.message?.text.endsWith(UNREACHABLE)) this.message = null;
    const simulated = this.#simulated;
    if (reply.file!.id !== simulated.opened.file?.id || reply.text !== simulated.opened.text) {
      simulated.opened = { ...reply, newId: 0 };
      if (!this.#source.isEdited()) [simulated.running, this.#variant] = [simulated.opened, this.page.state.variant];
      this.#isUnread = this.isModified; // an included file may have changed
    }
    const isFollowing = !this.isModified && !this.#edited.now.newId;
    // An invalid file is merged only on Save, since another editor may still be writing it.
    if (!reply.is_outdated || !this.#edited.onDisk.path)
      this.#follow(reply.on_disk ?? { path: reply.file!.id, text: reply.text, stamp: "" });
    else if (this.isModified) this.say("The file on disk is now invalid. Save merges it with your edits first.");
    if (isFollowing && this.text === simulated.opened.text) this.#replaceVersion(simulated.opened);
  }

  #follow(onDisk: FileVersion) {
    if (equal(onDisk, this.#edited.onDisk)) return;
    this.endTyping();
    const wasNew = this.#edited.now.newId;
    this.#edited.follow(onDisk);
    const isMerged = this.isModified && !wasNew && !this.conflict;
    this.say(this.#edited.now.newId !== wasNew ? OTHER_FILE : isMerged ? MERGED : "", false);
  }

  async #run() {
    if (!this.#simulated.opened.file) return;
    // Saving a variant under File would bypass the unsaved text.
    this.page.can.save = !this.isModified && (this.page.can.save || this.canSave);
    const error = await this.#simulated.run(this.version, this.variant);
    if (error) this.say(error);
  }
}
