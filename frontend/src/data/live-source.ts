// The data source that queries a running simulator through a transport.

import type { ScenarioFile } from "./protocol";
import type { LiveSource } from "./source";
import type { RequestBody, Routes, Transport } from "./transport";

const TAB = crypto.getRandomValues(new Uint32Array(4)).join(); // keeps two tabs on one server from canceling each other's queries
let unedited: ScenarioFile | null | undefined; // the value of `file` before the editor replaced it; undefined if it has not
let file: ScenarioFile | null = null; // a link's or the editor's scenario; sent with each query, so that the server keeps no state for it

const MAX_BYTES = 80_000; // as in link.py
const NO_STATE = { variant: "", set: {}, acts: [] };

export function liveSource(transport: Transport): LiveSource {
  const answer = <R extends keyof Routes>(route: R, body: RequestBody) => transport.request(route, { file, ...body });
  const openLink = (carried: ScenarioFile) => answer("link", { file: carried, state: NO_STATE });
  const linked = () => (unedited === undefined ? file : unedited);
  let asked = new AbortController();
  let looked = new AbortController();
  return {
    open: async () => (file ? openLink(file) : transport.request("open")),
    numbers: (state) => answer("numbers", { state }),
    structure: (state) => answer("structure", { state }),
    journey: (question) => answer("journey", question),
    events: (question) => answer("events", question),
    tables: (question) => answer("tables", question),
    users: (question) => answer("users", question),
    overrides: (state) => answer("overrides", { state }),
    patch: (state) => answer("patch", { state }),
    save: (state, name) => answer("save", { state, name }),
    saveFaults: (state) => answer("save-faults", { state }),

    // Switch to the scenario of a link, unless the response has an `error`.
    async visit(carried) {
      const found = await openLink(carried);
      if (!found.error) file = carried;
      return found;
    },

    draw: async (variant, gesture, edited) =>
      new Blob([edited?.text ?? ""]).size > MAX_BYTES
        ? {
            text: "",
            problems: [],
            error: `The text has more than ${MAX_BYTES.toLocaleString("en")} bytes. Edit the file instead.`,
          }
        : answer("draw", { file: edited ?? linked(), gesture, state: { ...NO_STATE, variant } }),
    saveText: (edited, stamp) => answer("save-text", { file: edited, name: stamp, state: NO_STATE }),
    isLinked: () => Boolean(linked()),
    isEdited: () => unedited !== undefined,

    // Switch to the editor's text, unless the response has an `error`. Results are compared with the text `beforeId`.
    async edit(edited, beforeId) {
      const found = await answer("edit", { file: edited, name: beforeId, state: NO_STATE });
      if (!found.error) [unedited, file] = [linked(), edited];
      return found;
    },

    revert() {
      if (unedited !== undefined) [file, unedited] = [unedited, undefined];
    },

    // The latest query wins: it cancels the previous one.
    async ask(question, onUpdate) {
      asked.abort();
      const { signal } = (asked = new AbortController());
      const all = transport.ask({ file, tab: TAB, ...question }, signal);
      for await (const update of all) await onUpdate(update);
    },

    // Return the first complete result for a state, showing a given run.
    async look(question) {
      looked.abort();
      const mine = (looked = new AbortController());
      const all = transport.ask({ file, tab: `${TAB} looks`, ...question }, mine.signal);
      for await (const point of all)
        if (point.view === question.view && !point.growing) {
          mine.abort();
          return point;
        }
      return null;
    },

    // Report "file" when the file is saved, "knobs" when knobs are added, "gone" and "back" when the server stops or
    // returns.
    watch(tell) {
      transport.subscribe((event) => {
        if (!linked() || event !== "file") tell(event);
      });
    },
  };
}
