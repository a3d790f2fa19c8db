// A short help: what can be touched, and what the keys do.
import { makeDialog } from "./dialog.js";
import { make } from "./make.js";

const HELP = [
  ["The curves", "Click or drag: the clock goes there. Click the time to answer: see one such request."],
  ["The squares", "One for each run. Each has its own random requests. Click one to see it."],
  ["Ctrl+Z, Ctrl+Shift+Z", "Undo, redo"],
  ["V", "The other view of the system: services, or machines"],
  ["Space", "Play or pause"],
  ["← →", "Move the clock, or the slider that has the focus"],
  ["Backspace", "On a slider: back to the file's value. A double click does the same."],
  ["Esc", "Close what is open"],
];

export function helpButton() {
  const rows = HELP.map(([what, does]) => make("div", {}, make("dt", {}, what), make("dd", {}, does)));
  const dialog = makeDialog("Help", make("dl", {}, ...rows));
  return make("button", { onclick: () => dialog.showModal(), title: "Help", "aria-label": "Help" }, "?");
}
