// The system diagram at the current clock time, in the service or machine view, with animated requests.

import {createFoot} from "./foot.js";
import {done, hands, labelOf, rove} from "./hands.js";
import {isFlat} from "./layout.js";
import {machinesView} from "./machines.js";
import {make} from "./make.js";
import {createMessages} from "./messages.js";
import {servicesView} from "./services.js";

// A view has `layers`, the elements of the stage; `draw(room, point)`, which returns a drawing; and `isStale(point)`. A
// drawing has its `plan`, interactive `items`, `wayOf` for the dots, `showWindow` and `showState`.
export function system(root, page) {
  const canvas = make("canvas", {"aria-hidden": "true"});
  const stage = make("div", {className: "stage"});
  root.append(stage);
  const views = {services: servicesView(page, canvas, layOut), machines: machinesView(page, canvas)};
  const dots = createMessages(canvas);
  const say = createFoot(root, page, choose);
  let view = "services";
  let drawing = null;
  let shown = null; // the last complete result
  let window = -1; // the time window whose metrics are shown
  hands(root, stage, page, () => drawing?.items ?? []);
  page.on("structure", () => {
    root.dataset.shape = shapeOf(page.structure);
    shown = null; // the metrics belong to another system
    layOut();
  });
  page.on("point", () => {
    root.classList.toggle("growing", Boolean(page.point.growing));
    if (page.point.growing) return; // the diagram keeps the last complete run
    shown = page.point;
    views[view].isStale(shown) ? layOut() : refresh();
  });
  page.on("state", () => move());
  page.on("clock", () => move());
  new ResizeObserver(layOut).observe(stage, {box: "border-box"});
  matchMedia("(prefers-color-scheme: dark)").addEventListener("change", refresh);
  addEventListener("keydown", (event) => isViewKey(event) && choose(view === "services" ? "machines" : "services"));
  choose(view);

  function choose(name) {
    const hadFocus = stage.contains(document.activeElement);
    root.dataset.view = view = name;
    stage.replaceChildren(...views[view].layers);
    drawing = null;
    layOut();
    if (hadFocus) drawing?.items[0]?.element.focus();
  }

  function layOut() {
    const {offsetWidth: width, offsetHeight: height} = stage;
    if (!page.structure || width < 50 || height < 50) return;
    const em = parseFloat(getComputedStyle(document.documentElement).fontSize);
    const focused = drawing?.items.find((item) => item.element === document.activeElement);
    drawing = views[view].draw({width, height, em, measure: measureText}, shown);
    rove(drawing.items);
    const isSame = (item) => (focused.first ? item.first === focused.first : item.name === focused.name);
    if (focused) drawing.items.find(isSame)?.element.focus();
    refresh();
  }

  // Redraw everything with new metrics, at the current playback time.
  function refresh() {
    if (!drawing) return;
    window = -1;
    dots.lay(drawing.plan, shown?.messages ?? null, drawing.wayOf);
    say(shown, view);
    move();
  }

  function move() {
    if (!drawing || !shown) return;
    const {time_s, reading_s} = page.clock;
    const {starts_s, window_s} = shown.course;
    const index = Math.max(0, Math.min(Math.floor((reading_s - starts_s[0]) / window_s + 1e-9), starts_s.length - 1));
    if (index !== window) drawing.showWindow(shown, index);
    window = index;
    drawing.showState(shown, time_s, marksAt(time_s));
    dots.draw(time_s, page.clock.speed);
  }

  // Return the injected faults active at this time; they are shown immediately, before they are simulated.
  function marksAt(time_s) {
    const marks = new Map();
    if (!page.state.acts.length) return marks;
    for (const item of drawing.items.filter((one) => one.targets)) {
      for (const act of done(page, item)) {
        if (time_s < act.at_s || (act.for_s !== null && time_s >= act.at_s + act.for_s)) continue;
        const mark = {label: labelOf(page, act), dead: act.do === "crash"};
        for (const name of act.zone ? item.targets : [act.target]) marks.set(name, mark);
      }
    }
    return marks;
  }
}

// Systems with longer call chains get more of the page's width.
function shapeOf(structure) {
  if (isFlat(structure)) return "flat";
  const called = new Set(structure.calls.map((call) => call.to));
  const depth = Math.max(...structure.columns.map((column) => (called.has(column.name) ? column.depth : 0)));
  return depth > 4 ? "widest" : depth > 3 ? "wide" : "tall";
}

function isViewKey({key, target, ctrlKey, metaKey, altKey}) {
  const isBusy = target.matches("textarea, select, input:not([type=range])") || document.querySelector("dialog[open]");
  return key?.toLowerCase() === "v" && !(ctrlKey || metaKey || altKey || isBusy);
}

const ruler = document.createElement("canvas").getContext("2d");
const widths = new Map(); // cache: the same few texts are measured repeatedly

function measureText(text, size) {
  const key = `${size} ${text}`;
  if (!widths.has(key)) {
    ruler.font = `620 ${size}px ${getComputedStyle(document.body).fontFamily}`;
    widths.set(key, ruler.measureText(text).width);
  }
  return widths.get(key);
}
