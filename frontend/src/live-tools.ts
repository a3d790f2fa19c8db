// The switch between the two views of a live page. The canvas is a separate script, loaded when it is first needed.

import { make } from "./common/dom";
import type { LiveSource } from "./data/source";
import { isLink } from "./sharing/link";
import type { Page } from "./state/page";
import { draftKey, loadStored, store } from "./state/storage";

const MODES = {
  draw: ["Draw", "Edit the system on a canvas, or as YAML"],
  replay: ["Replay", "Watch requests, machines and charts over time"],
};
const MAX_PARTS = 40; // larger systems open in the replay, which folds them around the cause

const besideThisScript = (name: string) => new URL(name, import.meta.url).href;

// `address` returns the URL of one of the canvas's files.
export function liveTools(page: Page, source: LiveSource, address = besideThisScript) {
  const hash = location.hash;
  const buttons = Object.entries(MODES).map(([value, [label, title]]) =>
    make("button", { value, title, onclick: () => choose(value) }, label),
  );
  let canvas: "absent" | "loading" | "ready" = "absent";
  let chosen = "";
  let isDecided = false;

  function choose(mode: string) {
    store("sessionStorage", `view ${location.hash}`, mode);
    if (page.info) show(mode);
  }

  // The replay stands in while the canvas waits for the simulator.
  async function show(mode: string) {
    chosen = mode;
    const isWaiting = mode === "draw" && canvas !== "ready";
    document.documentElement.dataset.mode = !isWaiting ? mode : hash === "#new" ? "loading-empty" : "loading";
    for (const button of buttons) button.ariaPressed = String(button.value === mode);
    page.emit("clock");
    if (canvas !== "absent" || !(isWaiting || loadStored("sessionStorage", draftKey(page.info.file.id)))) return;
    canvas = "loading";
    const loaded = await loadCanvas(address).catch(() =>
      page.notice("The canvas could not be loaded. Reload the page."),
    );
    await loaded?.mountCanvas(page, source, hash === "#new");
    canvas = loaded ? "ready" : "loading";
    show(loaded ? chosen : "replay");
  }

  page.on("opened", () => {
    if (isDecided) return;
    isDecided = true;
    const { file, parts = 0 } = page.info;
    const isResult = hash === "#answer" || (isLink(hash) && !file.text.includes("x-canvas"));
    const isDrawn = hash === "#new" || (!isResult && parts <= MAX_PARTS);
    show(loadStored("sessionStorage", `view ${hash}`) ?? (isDrawn ? "draw" : "replay"));
  });
  return [make("div", { className: "variants modes", role: "group", "aria-label": "View of the page" }, ...buttons)];
}

async function loadCanvas(address: (name: string) => string): Promise<typeof import("./canvas")> {
  const styled = new Promise((onload, onerror) =>
    document.head.append(make("link", { rel: "stylesheet", href: address("canvas.css"), onload, onerror })),
  );
  return (await Promise.all([import(address("canvas.js")), styled]))[0];
}
