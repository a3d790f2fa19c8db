// A CodeMirror editor with inline errors.

import { defaultKeymap, history, historyKeymap } from "@codemirror/commands";
import { HighlightStyle, syntaxHighlighting } from "@codemirror/language";
import { type Diagnostic, lintGutter, setDiagnostics } from "@codemirror/lint";
import { type Extension, Transaction } from "@codemirror/state";
import { EditorView, keymap, lineNumbers } from "@codemirror/view";
import { tags } from "@lezer/highlight";
import { diffIndices } from "node-diff3";
import { lines } from "../common/lines";
import type { Problem } from "../data/protocol";

const THEME = EditorView.theme({
  "&": { flex: "1", minWidth: "0" },
  "&.cm-focused": { outline: "2px solid var(--accent)" },
  ".cm-scroller": { font: "inherit", overflow: "auto" },
  ".cm-content": { caretColor: "var(--ink)" },
  ".cm-gutters": { background: "var(--card)", color: "var(--soft)", border: "none" },
  ".cm-tooltip": { background: "var(--card)", color: "var(--ink)", maxWidth: "32rem" },
});
const COLOURS = HighlightStyle.define([
  { tag: tags.propertyName, color: "var(--accent)" },
  { tag: tags.keyword, color: "var(--slow)" },
  { tag: tags.comment, color: "var(--soft)" },
  { tag: tags.string, color: "var(--good-text)" },
]);

// Typing over highlighted text makes Chromium add an inline style, which violates the Content Security Policy.
const REPLACE_SELECTION = EditorView.domEventHandlers({
  beforeinput({ inputType, data }, view) {
    if (inputType !== "insertText" || data === null) return false;
    // The editor's selection can lag behind the browser's, which only Chromium exposes on a shadow root.
    const native = (view.root as Partial<Document>).getSelection?.();
    if (view.state.selection.main.empty && native?.anchorNode && native.focusNode && native.toString()) {
      const anchor = view.posAtDOM(native.anchorNode, native.anchorOffset);
      view.dispatch({ selection: { anchor, head: view.posAtDOM(native.focusNode, native.focusOffset) } });
    }
    if (view.state.selection.main.empty) return false;
    view.dispatch(view.state.replaceSelection(data), { userEvent: "input.type", scrollIntoView: true });
    return true;
  },
});

/** Return the shortest replacement that turns `old`, which begins at `start`, into `text`. */
function replacement(start: number, old: string, text: string) {
  const shorter = Math.min(old.length, text.length);
  let [head, tail] = [0, 0];
  while (head < shorter && old[head] === text[head]) head++;
  while (head + tail < shorter && old.at(-1 - tail) === text.at(-1 - tail)) tail++;
  return { from: start + head, to: start + old.length - tail, insert: text.slice(head, text.length - tail) };
}

export type EditorActions = Record<"change" | "run" | "close", () => void>;

export class TextEditor {
  #view: EditorView;

  constructor(host: HTMLElement, text: string, on: EditorActions, label: string, language: Extension) {
    const bind = (key: string, action: () => void) => ({
      key,
      run() {
        action();
        return true;
      },
    });
    this.#view = new EditorView({
      doc: text,
      // The page's Content Security Policy forbids <style>. In a shadow root, CodeMirror adopts a style sheet instead.
      parent: host.attachShadow({ mode: "open" }),
      extensions: [
        THEME,
        REPLACE_SELECTION,
        EditorView.lineWrapping,
        lineNumbers(),
        lintGutter(),
        history(),
        language,
        syntaxHighlighting(COLOURS),
        keymap.of([
          bind("Ctrl-Enter", on.run),
          bind("Meta-Enter", on.run),
          bind("Escape", on.close),
          ...defaultKeymap,
          ...historyKeymap,
        ]),
        EditorView.contentAttributes.of({ "aria-label": label, tabindex: "0" }),
        EditorView.updateListener.of(
          (update) => update.docChanged && !update.transactions[0].isUserEvent("canvas") && on.change(),
        ),
      ],
    });
  }

  get value() {
    return this.#view.state.doc.toString();
  }

  // Only the parts that differ are replaced, so the cursor stays. This is not typing, and Ctrl+Z does not undo it.
  set value(text: string) {
    if (text === this.value) return;
    const old = lines(this.value);
    const changes = diffIndices(old, lines(text)).map(({ buffer1: [line], buffer1Content, buffer2Content }) =>
      replacement(old.slice(0, line).join("").length, buffer1Content.join(""), buffer2Content.join("")),
    );
    this.#view.dispatch({
      changes,
      effects: this.#view.hasFocus ? [] : EditorView.scrollIntoView(changes[0].from, { yMargin: 60 }),
      userEvent: "canvas",
      annotations: Transaction.addToHistory.of(false),
    });
  }

  destroy() {
    this.#view.destroy();
  }

  focus() {
    this.#view.focus();
  }

  showProblems(problems: Problem[]) {
    const diagnostics = problems.flatMap(({ line, text }): Diagnostic[] =>
      line ? [{ ...this.#range(line), severity: "error", message: text }] : [],
    );
    this.#view.dispatch(setDiagnostics(this.#view.state, diagnostics));
    this.#view.contentDOM.ariaInvalid = String(problems.length > 0);
  }

  selectLine(line: number | null) {
    this.focus();
    if (!line) return;
    const { from, to } = this.#range(line);
    this.#view.dispatch({
      selection: { anchor: from, head: to },
      effects: EditorView.scrollIntoView(from, { y: "center" }),
    });
  }

  // Return the extent of a line without its indentation.
  #range(line: number) {
    const { doc } = this.#view.state;
    const { to, text } = doc.line(Math.min(line, doc.lines));
    return { from: to - text.trimStart().length, to };
  }
}
