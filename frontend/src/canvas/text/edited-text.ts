// The text in the editor, and its relation to the file. Every change is immediate, so none can overtake another.

import type { FileVersion } from "../../data/protocol";
import { hasConflict, type Merged, merge } from "./merge";

export interface Snapshot {
  text: string;
  /** The file's text from which this text was made. */
  base: string;
  /** Identifies a new or uploaded scenario, which must not replace the opened file; otherwise it is 0. */
  newId: number;
}

export type TextChange = Record<"before" | "after", Snapshot>;

export class EditedText {
  now: Snapshot = { text: "", base: "", newId: 0 };
  onDisk: FileVersion = { path: "", text: "", stamp: "" };
  /** The two choices, while the file and this text have different changes in the same place. */
  conflict: Merged | null = null;

  get isModified() {
    return this.now.text !== this.onDisk.text;
  }

  /** Change the text, and return that change. Changes of the file that no longer conflict are merged afterwards. */
  change(changed: Partial<Snapshot>): TextChange {
    const before = this.now;
    const after = (this.now = { ...before, ...changed });
    this.#mergeFile();
    return { before, after };
  }

  /** Take back one change, and keep what the file has gained since. Return the change that redoes it, if it worked. */
  takeBack({ before, after }: TextChange) {
    const merged = merge(this.now.text, after.text, before.text);
    if (hasConflict(merged)) return null;
    const hasSettledConflict = before.base !== after.base;
    return this.change({ ...before, text: merged.mine, base: hasSettledConflict ? before.base : this.now.base });
  }

  /** Learn the file's present text. If it is another file, unsaved edits become a new scenario. */
  follow(onDisk: FileVersion) {
    const isOrphan = onDisk.path !== this.onDisk.path && this.isModified;
    this.onDisk = onDisk;
    this.change(isOrphan ? { newId: this.now.newId || Date.now() } : {});
  }

  /** Learn that this text was written. It may have been edited further in the meantime. */
  confirmSaved(onDisk: FileVersion) {
    this.onDisk = onDisk;
    this.change({ base: onDisk.text });
  }

  #mergeFile() {
    const { text, base, newId } = this.now;
    const merged = newId ? null : merge(text, base, this.onDisk.text);
    this.conflict = merged && hasConflict(merged) ? merged : null;
    if (merged && !this.conflict && base !== this.onDisk.text)
      this.now = { text: merged.mine, base: this.onDisk.text, newId };
  }
}
