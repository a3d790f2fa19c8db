// Persists the user's changes to a live page in browser storage. Each tab has its own changes, which survive a reload.
// A new tab starts without any, since Save would write them.

import type { Link, State } from "../data/protocol";
import type { Page } from "./page";
// Return whether changes were restored. A tab that follows a link has saved changes only if it opened that link before.
export async function keepChanges(page: Page, link: Link | null) {
  const isOwn = page.can.save;
  const name = isOwn ? page.info.path : location.hash;
  const [stateKey, referenceKey] = [`changes of ${name}`, `reference of ${name}`];
  const isBack = !isOwn && history.state === "followed";
  const kept = loadStored<State>("sessionStorage", stateKey);
  const wasKept = (!link || isBack) && (await restore(page, kept, loadStored("sessionStorage", referenceKey)));
  if (link && !isOwn) history.replaceState("followed", "");
  const keep = () => {
    store("sessionStorage", stateKey, page.state);
    store("sessionStorage", referenceKey, page.reference);
  };
  keep();
  page.on("state", keep);
  page.on("opened", keep);
  return wasKept;
}

// The file may have changed so much that the saved state is no longer valid.
async function restore(page: Page, kept: State | null, reference: string | null) {
  if (!kept || !page.info.variants.includes(kept.variant)) return false;
  const structure = await page.request(page.source.structure(kept));
  if (!structure || structure.error) return false;
  const shown = { state: kept, reference: page.info.variants.includes(reference ?? "") ? reference : null };
  if (JSON.stringify(shown) !== JSON.stringify(page.comparison)) page.showComparison(shown);
  return true;
}

/** The key of the unsaved edits of a file, or of a scenario without one. */
export const draftKey = (path: string) => `draft of ${location.hash === "#new" ? "a new drawing" : path}`;

export type KeyValueStore = Pick<Storage, "getItem" | "setItem">;

declare global {
  interface Window {
    /** Replaces the browser's storage in a notebook, where sim/ui/notebook/page.py reads the draft and the changes.
     * It is global, because the canvas is a separate script. */
    kernelStorage?: KeyValueStore;
  }
}

// Storage may be unavailable, especially for a report opened from disk; values then last only as long as the page.
export function loadStored<T = string>(storage: "sessionStorage" | "localStorage", key: string): T | null {
  try {
    return JSON.parse((window.kernelStorage ?? window[storage]).getItem(key) ?? "null");
  } catch {
    return null;
  }
}

export function store(storage: "sessionStorage" | "localStorage", key: string, value: unknown) {
  try {
    (window.kernelStorage ?? window[storage]).setItem(key, JSON.stringify(value));
  } catch {
    // storage is unavailable; see `loadStored`
  }
}
