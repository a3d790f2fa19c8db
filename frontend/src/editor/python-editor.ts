// The editor for the code of a lab. Tab indents, so Escape is the way out for the keyboard.

import { autocompletion, type CompletionContext } from "@codemirror/autocomplete";
import { indentWithTab } from "@codemirror/commands";
import { python } from "@codemirror/lang-python";
import { bracketMatching, indentOnInput, indentUnit } from "@codemirror/language";
import { keymap } from "@codemirror/view";
import { type EditorActions, TextEditor } from "./text-editor";

/** The members of `sim.Process`, with their parameters or meaning. */
const MEMBERS: Record<string, string> = {
  after: "(delay_s, function, *args)",
  call: "(to, endpoint, *args, timeout=None)",
  cassandra: "(store)",
  clock: "monotonic() and wall()",
  consul: "(store)",
  cpu: "(work_s)",
  disk: "a dict with sync()",
  effect: "(name)",
  etcd: "(store)",
  every: "(period_s, function, *args)",
  instances: "(service)",
  kafka: "(store)",
  members: "all instances of this service",
  memcached: "(store)",
  name: "this instance",
  now: "the simulated time in seconds",
  peers: "the other members",
  postgres: "(store)",
  rabbitmq: "(store)",
  random: "seeded random numbers",
  record: "(name, value)",
  redis: "(store)",
  resource: "(name, capacity)",
  send: "(to, endpoint, *args)",
  sender: "who sent this message",
  sqs: "(store)",
  undo: "(name)",
  waiting: "(name)",
};

/** After `self.`, offer those members, and the attributes and methods of the student's code. */
function completeSelf(context: CompletionContext) {
  const typed = context.matchBefore(/\bself\.\w*/);
  if (!typed || context.tokenBefore(["Comment", "String"])) return null;
  const rest = context.state.sliceDoc(0, typed.from) + context.state.sliceDoc(typed.to);
  const own = [...rest.matchAll(/\bself\.(\w+)|\bdef (\w+)\(self\b/g)].map((match) => match[1] ?? match[2]);
  const options = [...new Set([...Object.keys(MEMBERS), ...own])].map((label) => ({ label, detail: MEMBERS[label] }));
  return { from: typed.from + "self.".length, options, validFor: /^\w*$/ };
}

export class PythonEditor extends TextEditor {
  constructor(host: HTMLElement, text: string, on: EditorActions) {
    const indentation = [indentUnit.of("    "), indentOnInput(), keymap.of([indentWithTab])];
    const completion = autocompletion({ override: [completeSelf], icons: false });
    super(host, text, on, "Your Python code. Escape leaves the editor.", [
      python(),
      bracketMatching(),
      indentation,
      completion,
    ]);
  }
}
