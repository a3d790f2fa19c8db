// The editor for the code of a lab. Tab indents, so Escape is the way out for the keyboard.

import { indentWithTab } from "@codemirror/commands";
import { python } from "@codemirror/lang-python";
import { bracketMatching, indentOnInput, indentUnit } from "@codemirror/language";
import { keymap } from "@codemirror/view";
import { type EditorActions, TextEditor } from "./text-editor";

export class PythonEditor extends TextEditor {
  constructor(host: HTMLElement, text: string, on: EditorActions) {
    const indentation = [indentUnit.of("    "), indentOnInput(), keymap.of([indentWithTab])];
    super(host, text, on, "Your Python code. Escape leaves the editor.", [python(), bracketMatching(), indentation]);
  }
}
