// The form with the changes that a challenge allows.

import { make, setText } from "../../common/dom";
import type { Choice } from "../protocol";

/** Resolves to the reason for refusing the value, or "". */
type Choose = (key: string, value: string) => Promise<string>;
type Commit = (value: string) => void;

/** Return the form, and the function that fills it. Fields keep their elements, and thus the focus, where they can. */
export function choiceForm(choose: Choose) {
  const root = make("div", { id: "choices" });
  let fields = new Map<string, ReturnType<typeof field>>();
  function update(choices: Choice[]) {
    fields = new Map(choices.map((choice) => [choice.key, fields.get(choice.key) ?? field(choice, choose)]));
    const rows = choices.map((choice) => fields.get(choice.key)!(choice));
    for (const old of [...root.children]) if (!rows.some((row) => row === old)) old.remove();
    for (const [index, row] of rows.entries())
      if (root.children[index] !== row) root.insertBefore(row, root.children[index] ?? null);
  }
  return { root, update };
}

function field(first: Choice, choose: Choose) {
  const refusal = make("p", { className: "alert", role: "alert" });
  const commit = async (value: string) => setText(refusal, await choose(first.key, value));
  const { elements, update } = (first.kind === "slider" ? slider : menu)(first, commit);
  const label = make("label", { htmlFor: first.key, title: first.key }, first.label);
  const row = make("div", { className: `choice is-${first.kind}` }, label, ...elements, refusal);
  return (choice: Choice) => {
    row.classList.toggle("is-changed", choice.value !== choice.initial);
    setText(refusal, "");
    update(choice);
    return row;
  };
}

function slider({ key, options }: Choice, commit: Commit) {
  const [input, reading] = [make("input", { type: "range", id: key }), make("b")];
  const show = () => setText(reading, (input.ariaValueText = options[input.valueAsNumber][1]));
  input.oninput = show;
  input.onchange = () => commit(options[input.valueAsNumber][0]);
  function update(choice: Choice) {
    options = choice.options;
    input.max = String(options.length - 1);
    input.valueAsNumber = options.findIndex(([value]) => value === choice.value);
    show();
  }
  return { elements: [reading, input], update };
}

function menu({ key, kind, label, options }: Choice, commit: Commit) {
  const select = make("select", { id: key });
  const typed = make("textarea", { rows: 2, spellcheck: false, "aria-label": `${label}, as YAML` });
  const other = make(
    "div",
    { className: "other" },
    typed,
    make("button", { onclick: () => commit(typed.value.trim()) }, "Set"),
  );
  select.onchange = () => {
    other.hidden = select.selectedIndex < options.length;
    other.hidden ? commit(select.value) : typed.focus();
  };
  function update(choice: Choice) {
    options = choice.options;
    select.replaceChildren(...options.map(([value, text]) => make("option", { value }, text)));
    if (kind === "open") select.append(make("option", {}, "another value…"));
    select.value = typed.value = choice.value;
    other.hidden = true;
  }
  return { elements: [select, other], update };
}
