// The editor pane: shows the scenario's text, marks errors at their line while the user types, and runs the edited text.
// The server treats that text like a shared link. The file is never changed.

import { make, setText } from "../common/dom";
import type { Problem, Reply } from "../data/protocol";
import type { LiveSource } from "../data/source";
import type { Routes } from "../data/transport";
import type { Page } from "../state/page";
import { loadStored, store } from "../state/storage";
import { YamlEditor } from "./yaml-editor";

const PAUSE_MS = 500; // time without typing after which the text is checked
const LARGEST = 80_000; // bytes, as in link.py
const RULES = "The file is not changed. Edited text can use no other file and no plugin.";

export function editorButton(page: Page, source: LiveSource) {
  const settings = { title: "Show and edit the scenario", "aria-expanded": false };
  const button = make("button", settings, "Edit");
  let pane: Editor | null = null;
  button.onclick = () => {
    if (!page.opening) return;
    pane ??= new Editor(page, source, () => button.click());
    const isOpen = pane.toggle();
    button.setAttribute("aria-expanded", String(isOpen));
    if (!isOpen) button.focus();
  };
  return button;
}

class Editor {
  #page;
  #original; // the text of the file or link
  #running; // the text that the page shows the results of
  #timer = 0;
  #problems: Problem[] = [];
  #text: YamlEditor;
  #source: LiveSource;
  #list = make("ul", { id: "problems", "aria-label": "Errors" });
  #status = make("p", { role: "status", className: "soft" });
  #root;

  constructor(page: Page, source: LiveSource, close: () => void) {
    this.#source = source;
    this.#page = page;
    const buttons = [
      make("button", { className: "main", title: "Ctrl+Enter", onclick: () => this.#run() }, "Run"),
      make("button", { title: "Return to the original text", onclick: () => this.#revert() }, "Revert"),
      make("button", { onclick: () => this.#download() }, "Download"),
    ];
    const sheet = make("div", { className: "source-text" });
    const row = make("div", { className: "actions" }, ...buttons, this.#status);
    this.#root = make(
      "section",
      { id: "editor", "aria-label": "Scenario editor", hidden: true },
      sheet,
      this.#list,
      row,
    );
    document.getElementById("course")!.append(this.#root);
    this.#original = this.#running = this.#shownText;
    const draft = loadStored("sessionStorage", this.#draftKey) ?? this.#original;
    this.#text = new YamlEditor(sheet, draft, { change: () => this.#edited(), run: () => this.#run(), close });
    page.on("opened", () => this.#followFile());
    this.#edited();
  }

  // Open or close the pane, and return whether it is open.
  toggle() {
    this.#root.hidden = !this.#root.hidden;
    if (!this.#root.hidden) this.#text.focus();
    return !this.#root.hidden;
  }

  // The editor turns all line ends into \n.
  get #shownText() {
    return this.#page.opening.file.text.replaceAll("\r\n", "\n");
  }

  get #draftKey() {
    return `draft of ${this.#page.opening.file.name}`;
  }

  // When the file is saved, show its new text, unless that would discard an edit.
  #followFile() {
    const isUntouched = this.#text.value === this.#running;
    this.#running = this.#shownText;
    if (!this.#source.isEdited()) this.#original = this.#running;
    if (isUntouched && this.#text.value !== this.#running) this.#text.value = this.#running;
    this.#edited();
  }

  #edited() {
    const text = this.#text.value;
    store("sessionStorage", this.#draftKey, text === this.#original ? null : text);
    clearTimeout(this.#timer);
    if (text !== this.#running) this.#timer = setTimeout(() => this.#check(), PAUSE_MS);
    this.#show(text === this.#running ? [] : this.#problems);
  }

  // Return whether the text is valid, and has not changed during the check.
  async #check() {
    const text = this.#text.value;
    const found: Reply<Routes["check"]> | null =
      new Blob([text]).size > LARGEST
        ? { error: `The text has more than ${LARGEST.toLocaleString("en")} bytes. Edit the file instead.` }
        : await this.#page.reach(this.#source.check({ ...this.#page.opening.file, text }));
    if (!found || text !== this.#text.value) return false;
    this.#show(found.problems ?? [{ line: null, text: found.error! }]);
    return !this.#problems.length;
  }

  async #run() {
    const source = this.#source;
    const { opening } = this.#page;
    const text = this.#text.value;
    clearTimeout(this.#timer);
    if (text === this.#running) return;
    setText(this.#status, "Reading the text …");
    if (text === this.#original) source.revert();
    else if (!(await this.#check())) return;
    else {
      const found = await this.#page.reach(source.edit({ ...opening.file, text }, opening.file.id));
      if (!found || found.error) return this.#show(found ? [{ line: null, text: found.error ?? "" }] : []);
    }
    // Sliders and faults stay, unless they refer to something that the new text lacks.
    const structure = await this.#page.reach(source.structure(this.#page.state));
    this.#page.adopt(structure?.error ? { set: {}, acts: [], sliders: {} } : {});
  }

  #revert() {
    this.#text.value = this.#original; // Ctrl+Z brings the edit back
    this.#run();
  }

  #download() {
    const href = URL.createObjectURL(new Blob([this.#text.value], { type: "text/yaml" }));
    make("a", { href, download: this.#page.opening.file.name }).click();
    setTimeout(() => URL.revokeObjectURL(href), 60_000);
  }

  #show(problems: Problem[]) {
    if (problems !== this.#problems) this.#text.showProblems(problems);
    this.#problems = problems;
    const entry = ({ line, text }: Problem) =>
      make("button", { onclick: () => this.#text.selectLine(line) }, line ? `Line ${line}: ${text}` : text);
    this.#list.replaceChildren(...problems.map((problem) => make("li", {}, entry(problem))));
    this.#list.hidden = !problems.length;
    setText(this.#status, this.#statusText());
  }

  #statusText() {
    const count = this.#problems.length;
    if (count) return `${count} error${count > 1 ? "s" : ""}. The page shows the last valid text.`;
    if (this.#text.value !== this.#running) return "Not run yet. Press Run, or Ctrl+Enter.";
    const { changes } = this.#page.opening.file;
    const overridden = changes.length
      ? ` --set still overrides ${changes.map((one) => one.split("=")[0]).join(", ")}.`
      : "";
    return (
      (this.#running === this.#original ? RULES : "The page shows the edited text. The file is not changed.") +
      overridden
    );
  }
}
