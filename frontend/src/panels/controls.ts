// The bottom bar: a slider or a menu for each adjustable setting.

import { make, setText } from "../common/dom";
import type { Control } from "../data/protocol";
import type { Page } from "../state/page";
import { addButton } from "./add-slider";
import { controlTarget } from "./control-target";

const A_ROW = 4; // knobs per row
const ONE_GESTURE_MS = 1500; // a key press after a longer pause starts a new undo step

export function controlBar(root: HTMLElement, page: Page) {
  const bar = make("div", { className: "bar" });
  const more = make("button", { className: "invisible", "aria-expanded": false }, "More");
  root.append(bar, make("div", { className: "control-buttons" }, more, addButton(page)));
  let shown = new Map<string, ReturnType<typeof control>>(); // serialized knob → its control

  function build(): void {
    const texts = page.structure.knobs.map((knob) => JSON.stringify(knob));
    if (String(texts) === String([...shown.keys()])) return;
    if (bar.matches(":active")) {
      addEventListener("pointerup", build, { once: true }); // a slider is being dragged
      return;
    }
    const old = shown;
    shown = new Map(texts.map((text) => [text, old.get(text) ?? control(JSON.parse(text), page)]));
    for (const [text, one] of old) if (!shown.has(text)) one.element.remove();
    [...shown.values()].forEach(({ element }, index) => {
      const there = bar.children[index] ?? null;
      if (there !== element) bar.insertBefore(element, there); // an element that is not moved keeps the focus
    });
    show();
  }

  // Undeclared knobs may arrive later, once a probe has found them. They never start a second row on their own.
  function show() {
    const open = more.getAttribute("aria-expanded") === "true";
    const all = [...shown.values()];
    const extra = all.filter((one, index) => index >= A_ROW && !one.declared);
    for (const one of all) one.show();
    for (const one of extra) one.element.hidden = !open;
    more.classList.toggle("invisible", !extra.length);
  }

  more.onclick = () => {
    more.setAttribute("aria-expanded", String(more.getAttribute("aria-expanded") !== "true"));
    show();
  };
  page.on("state", show);
  page.on("controls", build);
}

function control(knob: Control, page: Page) {
  const made = (knob.kind === "choice" ? choice : slider)(new Setting(knob, page));
  made.element.dataset.key = knob.key;
  made.element.append(make("small", { title: knob.key }, controlTarget(knob.key).caption));
  return { ...made, declared: ["declared", "added"].includes(knob.why) };
}

// A knob of the structure, and its position in the current state.
class Setting {
  key: string;
  label: string;
  positions: Control["positions"];
  file: number;
  last: number;
  #page;
  #gesture = 0;
  #pressed_ms = 0;

  constructor({ key, label, positions, at }: Control, page: Page) {
    this.key = key;
    this.label = label;
    this.positions = positions;
    this.file = at;
    this.last = positions.length - 1;
    this.#page = page;
  }

  // It is -1 for a value that has no position here, such as one from another variant or from a link.
  get at() {
    const value = this.#page.state.set[this.key];
    return value ? this.positions.findIndex((position) => position.value === value) : this.file;
  }

  get valueLabel() {
    const value = this.#page.state.set[this.key];
    return this.positions[this.at]?.label ?? (value === "null" ? "not set" : value);
  }

  // The value from the file does not count as a change.
  set at(at: number) {
    this.#page.change(`${this.key} ${this.#gesture}`, ({ set }) => {
      if (at === this.file) delete set[this.key];
      else set[this.key] = this.positions[at].value;
    });
  }

  // Start a new undo step.
  begin() {
    this.#gesture++;
  }

  settle() {
    this.#page.settle();
  }

  press(key: string) {
    if (performance.now() - this.#pressed_ms > ONE_GESTURE_MS) this.begin();
    this.#pressed_ms = performance.now();
    if (key === "Backspace" || key === "Delete") this.at = this.file;
  }
}

function slider(knob: Setting) {
  const title = "Double click or Backspace: reset to the file's value";
  const input = make("input", { type: "range", min: 0, max: knob.last, step: 1, title });
  const value = make("b");
  const share = (at: number) => (knob.last ? at / knob.last : 0);
  input.style.setProperty("--file", String(share(knob.file)));
  input.onpointerdown = () => knob.begin();
  input.onkeydown = ({ key }) => knob.press(key);
  input.oninput = () => (knob.at = input.valueAsNumber);
  input.onpointerup = () => knob.settle();
  input.ondblclick = () => (knob.at = knob.file);
  const show = () => {
    const [label, at] = [knob.valueLabel, knob.at < 0 ? knob.file : knob.at];
    input.value = String(at);
    input.setAttribute("aria-valuetext", label);
    input.style.setProperty("--value", String(share(at)));
    setText(value, label);
  };
  const name = make("span", {}, make("span", { title: knob.label }, knob.label), value);
  return { element: make("label", {}, name, input), show };
}

function choice(knob: Setting) {
  const options = knob.positions.map((position, at) => make("option", { value: at }, position.label));
  const select = make("select", { title: "Backspace: reset to the file's value" }, ...options);
  select.onpointerdown = () => knob.begin();
  select.onkeydown = ({ key }) => knob.press(key);
  select.onchange = () => (knob.at = Number(select.value));
  const other = make("option", { value: -1, disabled: true });
  const show = () => {
    setText(other, knob.valueLabel);
    if (knob.at < 0) select.append(other);
    else other.remove();
    select.value = String(knob.at);
  };
  return { element: make("label", {}, make("span", {}, make("span", {}, knob.label)), select), show };
}
