// Makes the page simulate the edited text, with the variants and sliders that belong to it.

import type { DraftVersion, State } from "../../data/protocol";
import type { LiveSource } from "../../data/source";
import type { Comparison, Page } from "../../state/page";
import { differences, equal, LAYOUT } from "../model/tree";

/** A text as the simulator has read it. `newId` is that of its `Snapshot`. */
export type Version = DraftVersion & { newId: number };

export const UNREACHABLE = "The simulator cannot be reached.";

const simulated = ({ content, newId }: Version) => [newId, content?.variants, { ...content?.common, [LAYOUT]: null }];

const hidesAny = (key: string, others: string[]) =>
  others.some((other) => `${key}.`.startsWith(`${other}.`) || other.startsWith(`${key}.`));

export class SimulatedText {
  /** The last valid version of the file, which the simulator has without being sent it. */
  opened: Version = { text: "", problems: [], newId: 0 };
  /** The version that the page's results belong to. */
  running = this.opened;
  /** What to show as soon as its text is simulated. */
  wanted: Comparison | null = null;
  /** The keys that gestures have changed since the last simulation. */
  changedKeys: string[] = [];
  /** Whether the sliders and injected faults are being written into the text. */
  isKeeping = false;

  #page: Page;
  #source: LiveSource;

  constructor(page: Page, source: LiveSource) {
    this.#page = page;
    this.#source = source;
  }

  get comparison() {
    return this.wanted ?? this.#page.comparison;
  }

  isRunning(version: Version) {
    return version === this.running || equal(simulated(version), simulated(this.running));
  }

  /** Reset the sliders whose settings differ between two versions, since they would hide that edit, and Save would
   * overwrite it. Return their keys. */
  releaseSliders(old: Version, version: Version) {
    const designs = new Map(old.content?.variants);
    const changed = (version.content?.variants ?? []).flatMap(([name, design]) =>
      differences(designs.get(name) ?? design, design).map(({ path }) => path.join(".")),
    );
    const { state, reference } = this.comparison;
    const released = Object.keys(state.set).filter((key) => hidesAny(key, changed));
    const set = Object.fromEntries(Object.entries(state.set).filter(([key]) => !released.includes(key)));
    if (released.length) this.wanted = { state: { ...state, set }, reference };
    return released;
  }

  /** Simulate a version, unless it is invalid or changes no result. Resolve to an error, or "". */
  async run(version: Version, variant: string) {
    const [page, source] = [this.#page, this.#source];
    const { file, text, newId } = version;
    const isEdited = text !== this.opened.text;
    if (!file || (isEdited && version.needs_files)) return "";
    if (this.isRunning(version) && (isEdited || !source.isEdited())) {
      page.info.file = file; // only positions or comments differ: links carry them, and the results stay
      const wanted = this.wanted;
      this.wanted = null;
      if (wanted && !equal(wanted, page.comparison)) page.showComparison(wanted);
      return "";
    }
    const isOtherScenario = newId !== this.running.newId;
    if (isEdited) {
      const reply = await page.request(source.edit(file, isOtherScenario ? "" : this.running.file!.id));
      if (!reply || reply.error) return reply?.error ?? UNREACHABLE;
    } else source.revert();
    this.running = version;
    if (isOtherScenario) {
      page.last = null;
      page.selectPeriod(null);
      page.clock.rewind();
    }
    const { state, reference } = this.comparison;
    const isReplaced = isOtherScenario && !this.wanted;
    this.wanted = null;
    await page.adopt(await this.#remaining({ ...state, variant }, isReplaced), reference);
    return "";
  }

  // Sliders and injected faults stay, unless they would hide an edit or refer to something that is gone.
  async #remaining(shown: State, isReplaced: boolean) {
    const changed = this.changedKeys.splice(0);
    const set = Object.entries(shown.set).filter(([key]) => !hidesAny(key, changed));
    const state = { ...shown, set: Object.fromEntries(set) };
    if (this.isKeeping && changed.length) return { ...state, set: {}, acts: [] };
    const needsCheck = set.length || state.acts.length || Object.keys(state.sliders ?? {}).length;
    const isStale = isReplaced || (needsCheck && (await this.#page.request(this.#source.structure(state)))?.error);
    return isStale ? { ...state, set: {}, acts: [], sliders: {} } : state;
  }
}
