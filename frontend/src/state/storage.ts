// Persists the user's changes to a live page in browser storage. Each tab has its own changes, which survive a reload.
// A new tab starts with the latest changes from any tab, even after a browser restart.

import type { Link, State } from "../data/protocol";
import type { Page } from "./page";
// Return whether changes were restored. A tab that follows a link has saved changes only if it opened that link before.
export async function keepChanges(page: Page, link: Link | null) {
  const isOwn = page.can.save;
  const key = `changes of ${isOwn ? page.info.path : location.hash}`;
  const isBack = !isOwn && history.state === "followed";
  const kept: State | null = loadStored("sessionStorage", key) ?? (isOwn ? loadStored("localStorage", key) : null);
  const wasKept = (!link || isBack) && (await restore(page, kept));
  if (link && !isOwn) history.replaceState("followed", "");
  let known = page.state;
  const keep = () => {
    store("sessionStorage", key, page.state);
    if (isOwn && page.state !== known) store("localStorage", key, (known = page.state));
  };
  keep();
  page.on("state", keep);
  page.on("opened", keep);
  return wasKept;
}

// Restore as a single undo step. The file may have changed so much that the saved state is no longer valid.
async function restore(page: Page, kept: State | null) {
  if (!kept || !page.info.variants.includes(kept.variant)) return false;
  const structure = await page.request(page.source.structure(kept));
  if (!structure || structure.error) return false;
  page.change("what was kept", (state) => Object.assign(state, kept));
  return true;
}

/** The key of the unsaved edits of a scenario. */
export const draftKey = (fileId: string) => `draft of ${location.hash === "#new" ? "a new drawing" : fileId}`;

export type KeyValueStore = Pick<Storage, "getItem" | "setItem">;

declare global {
  interface Window {
    /** Replaces the browser's storage in a notebook, where sim/ui/_notebook/page.py reads the draft and the changes.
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
