// Assembles the page: gives each component its DOM element and the shared `page` object.
import { answer } from "./answer.js";
import { follow, receive } from "./arrival.js";
import { course } from "./course.js";
import { header } from "./header.js";
import { journey } from "./journey.js";
import { keepChanges } from "./kept.js";
import { knobs } from "./knobs.js";
import { lesson } from "./lesson.js";
import { isLink } from "./link.js";
import { make } from "./make.js";
import { Page } from "./page.js";
import { system } from "./system.js";

const PLACES = { header, answer, system, course, journey: panel, knobs };

export async function start(source) {
  const page = new Page(source);
  window.page = page; // for tests
  for (const [name, fill] of Object.entries(PLACES)) fill(document.getElementById(name), page);
  listenToKeys(page);
  const answered = new Promise((resolve) => page.on("point", () => page.last && resolve()));
  const address = location.hash;
  const link = await receive(page);
  await page.open();
  if (!page.opening) return;
  const wasKept = source.watch && (await keepChanges(page, link));
  if (link && !wasKept) await follow(link, page);
  source.watch?.((news) => page.hear(news));
  if (!isLink(address)) await lesson(page); // a shared link goes straight to the result
  await answered;
  if (link) page.seek(link.at_s);
  else page.clock.begin();
}

// Create the request trace panel: title, close button, and the container that journey.js fills.
function panel(root, page) {
  const close = make("button", { onclick: () => page.closeJourney(), "aria-label": "Close the trace" }, "×");
  const place = make("div");
  root.append(make("header", {}, make("h2", {}, "Request trace"), close), place);
  page.on("journey", () => (root.hidden = !page.journeyed));
  journey(place, page);
}

const MOVES = { ArrowLeft: -1, ArrowRight: 1, PageUp: -5, PageDown: 5 }; // in time windows

function listenToKeys(page) {
  addEventListener("keydown", (event) => {
    if (event.defaultPrevented || document.querySelector("dialog[open]")) return;
    const does = action(event, page);
    if (!does) return;
    event.preventDefault();
    does();
  });
}

function action({ key, target, shiftKey, ctrlKey, metaKey, altKey }, page) {
  const writes = target.matches("textarea, input[type=text]");
  if (ctrlKey || metaKey) {
    const does = { z: shiftKey ? "redo" : "undo", y: "redo" }[key.toLowerCase()];
    return does && !writes ? () => page[does]() : null;
  }
  if (altKey || writes) return null;
  if (key === "Escape" && page.journeyed) return () => page.closeJourney();
  if (key === " " && !target.matches("select, button, [role=button]")) return () => page.play(!page.clock.playing);
  if (key in MOVES && page.last && !target.matches("select, input"))
    return () => page.seek(page.clock.time_s + MOVES[key] * page.last.course.window_s);
  return null;
}
