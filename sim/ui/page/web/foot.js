// The line under the picture of the system: which view, the speed of the clock, a hint, and what the picture means.

import {clock} from "./draw.js";
import {make} from "./make.js";

const PACES = new Map([
  [0.25, "¼"],
  [0.5, "½"],
  [1, "1"],
  [2, "2"],
  [4, "4"],
]);
const MARKS = {good: "in time", late: "late", bad: "failed"};
const VIEWS = {services: "Services", machines: "Machines"};
const HINTS = {services: "Click a box or an arrow to break it.", machines: "Click a machine or a call to break it."};

// Returns `say(point, view)`, which tells what is shown now. `choose(view)` shows another view.
export function createFoot(root, page, choose) {
  const views = Object.entries(VIEWS).map(([value, name]) =>
    make("button", {type: "button", value, title: "The key V changes the view", onclick: () => choose(value)}, name),
  );
  const moment = make("span", {className: "moment"}); // on paper there is no clock
  addEventListener("beforeprint", () => (moment.textContent = `At ${clock(page.clock.time_s)}:`));
  const hint = make("span", {className: "hint"});
  const help = make("div", {id: "picture-help", className: "hands", popover: "auto"});
  const settings = {type: "button", className: "legend", popovertarget: help.id};
  const legend = make("button", {...settings, "aria-description": "Explains the picture"});
  for (const mark in MARKS) legend.append(make("i", {className: mark, "aria-hidden": "true"}), `${MARKS[mark]} `);
  const chooser = make("span", {className: "views", role: "group", "aria-label": "View"}, ...views);
  root.append(make("div", {className: "foot"}, chooser, ...paceButtons(page), moment, legend, hint), help);
  return (point, view) => {
    for (const button of views) button.setAttribute("aria-pressed", button.value === view);
    hint.textContent = HINTS[view];
    hint.hidden ||= !page.can.act || page.state.acts.length > 0;
    legend.hidden = !point?.messages.at_s.length;
    help.replaceChildren(...explain(view, point?.one_in).map((sentence) => make("p", {}, sentence)));
  };
}

function paceButtons(page) {
  const slower = make("button", {type: "button", "aria-label": "Slower", onclick: () => change(-1)}, "−");
  const pace = make("output", {"aria-label": "Speed"}, "1×");
  const faster = make("button", {type: "button", "aria-label": "Faster", onclick: () => change(1)}, "+");
  const change = (by) => {
    const paces = [...PACES.keys()];
    const at = paces.indexOf(page.clock.pace) + by;
    page.clock.pace = paces[at];
    pace.textContent = `${PACES.get(paces[at])}×`;
    slower.disabled = at === 0;
    faster.disabled = at === paces.length - 1;
  };
  return [slower, pace, faster];
}

const MEANINGS = {
  services:
    "An arrow has the calls a second; ×2 means two tries a call over the whole run. It is dashed while calls fail. " +
    "A box says how many instances are up. Thick arrows lead to the cause. A box with + opens.",
  machines: "Rows are machines, columns are services. A number counts the requests at a service.",
};

function explain(view, oneIn) {
  const some = oneIn > 1 ? `; 1 of ${oneIn} requests is shown` : "";
  const shown = view === "services" ? "; an arrow shows as many as it has room for" : some;
  return [
    MEANINGS[view],
    "Blue shows its utilization, the yellow bar how many requests wait.",
    `Each dot is a message of this run${shown}.`,
    "It leaves when it left in the run, but it travels more slowly here, so that you can see it.",
  ];
}
