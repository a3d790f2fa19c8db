// Entry point of a site's home page: a running system to break, the gallery, and the opening of files and links.

import { make, setText } from "../common/dom";
import type { StoredRun } from "../data/protocol";
import { mountPicture } from "../picture";
import { FILE_MARK, fileFragment, isLink } from "../sharing/link";
import type { Page } from "../state/page";
import { fetchAsset } from "./assets";
import { forwardTo } from "./content";
import { searchGallery, showProgress } from "./gallery";

const BREAK_S = 8; // when the faults of home.yaml begin
const STILL_S = 13; // the time to show without motion
const TONES = { good: "on time", late: "slow", failed: "failed" } as const;

async function playDemo() {
  const { runs }: { runs: StoredRun[] } = await (await fetchAsset("home.json")).json();
  const stage = document.getElementById("stage")!;
  const pause = make("button", { className: "pause", onclick: () => shown?.page.play(!shown.page.clock.playing) });
  const buttons = runs.map(({ start }, index) =>
    make("button", { onclick: () => show(index) }, start.opening.baseline.replaceAll("_", " ")),
  );
  const shares = Object.keys(TONES).map((className) => make("span", { className }));
  document.getElementById("breakers")!.append(...buttons);
  document.getElementById("outcome")!.append(...shares, pause);
  let shown: Awaited<ReturnType<typeof mountPicture>> | undefined;

  async function show(index: number) {
    shown?.unmount();
    const view = { at: BREAK_S, speed: 1, open: runs[index].structure.columns.map(({ name }) => name) };
    shown = await mountPicture(stage, runs[index], { view });
    const page = (window.page = shown.page);
    for (const button of buttons) button.ariaPressed = String(button === buttons[index]);
    page.on("clock", () => {
      showShares(page, shares);
      setText(pause, page.clock.playing ? "Pause" : "Play");
    });
    if (page.reducedMotion) page.seek(STILL_S);
  }
  await show(0);

  let isSuspended = false; // while it is scrolled out of sight
  new IntersectionObserver(([{ isIntersecting }]) => {
    if (isIntersecting ? !isSuspended : !shown?.page.clock.playing) return;
    isSuspended = !isIntersecting;
    shown?.page.play(isIntersecting);
  }).observe(stage);
}

function showShares({ last, clock }: Page, places: HTMLElement[]) {
  const { course } = last!;
  const window = course.starts_s.findLastIndex((start_s) => start_s <= clock.reading_s);
  const all = course.good[window] + course.late[window] + course.failed[window];
  for (const place of places) {
    const tone = place.className as keyof typeof TONES;
    setText(place, `${Math.round((100 * course[tone][window]) / (all || 1))} % ${TONES[tone]}`);
  }
}

async function openFile(input: HTMLInputElement) {
  const file = input.files?.[0];
  if (!file) return;
  const fragment = await fileFragment({ name: file.name, text: await file.slice(0, 1e6).text(), changes: [] });
  input.value = "";
  if (fragment) location.assign(`play.html${fragment}`);
  else document.querySelector("[role=alert]")?.replaceChildren(`${file.name} is too large. Use the installed dsim.`);
}

const [upload, search] = document.querySelectorAll("input");
upload.onchange = () => openFile(upload);
search.oninput = () => {
  searchGallery(search.value);
  document.getElementById("matches")!.scrollIntoView({ block: "nearest" });
};
addEventListener("pageshow", () => {
  showProgress();
  searchGallery(search.value);
});
if (isLink(location.hash) || location.hash.startsWith(FILE_MARK)) forwardTo("play");
else playDemo();
