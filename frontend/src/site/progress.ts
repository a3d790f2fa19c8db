// What a visitor has done in each lesson and challenge. It stays in the browser.

import { loadStored, store } from "../state/storage";

export interface Progress {
  isDone?: boolean;
  /** What the card on the home page says until then. */
  label?: string;
}

// Several sites can share an origin.
const keyOf = (page: string, name: string) => `${new URL(".", location.href).pathname} ${page} ${name}`;

export const loadProgress = <T = object>(page: string, name: string): Progress & Partial<T> =>
  Object(loadStored("localStorage", keyOf(page, name)));

export function saveProgress<T>(page: string, name: string, changes: Progress & T) {
  store("localStorage", keyOf(page, name), { ...loadProgress(page, name), ...changes });
}
