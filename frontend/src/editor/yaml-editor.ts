// The editor for scenarios, with completion. Tab is left to move the focus.

import { autocompletion } from "@codemirror/autocomplete";
import { yaml } from "@codemirror/lang-yaml";
import { completeScenario } from "./completion";
import { type EditorActions, TextEditor } from "./text-editor";

export class YamlEditor extends TextEditor {
  constructor(host: HTMLElement, text: string, on: EditorActions) {
    const completion = autocompletion({ override: [completeScenario], icons: false });
    super(host, text, on, "The scenario as YAML", [yaml(), completion]);
  }
}
