// What the picture shows. A view comes from a caller, from `x-canvas.view` in the scenario, or from a URL fragment such
// as `#variant=fencing&at=4.9&speed=0.1&open=worker,locks&until=8.3`.

import type { PictureView, Structure } from "../data/protocol";
import type { Page } from "./page";

/** Whatever is left out stays as it is. */
export interface View {
  variant?: string;
  /** The simulated time, in seconds. */
  at?: number;
  /** Simulated seconds per second: 1 is real time, and 0 pauses. */
  speed?: number;
  /** The view of the picture. It is `services` if a part is open, and otherwise the one that shows the run's trouble. */
  show?: PictureView;
  /** The parts that show their instances, by name. All others close. */
  open?: string[];
  /** The topics of the event log that are not drawn. */
  hide?: string[];
  /** Play up to this time, in seconds, and pause there. */
  until?: number;
}

/** Show a view. It plays if it has a `speed` or an `until`; `at` alone pauses. Resolve when its run is on screen. */
export async function showView(page: Page, { variant, at, speed, show, open, hide, until }: View) {
  const { clock, inside } = page;
  if (!page.info) await page.answered();
  if (variant && !page.info.variants.includes(variant))
    page.notice(`There is no variant ${variant}. This scenario has ${page.info.variants.join(", ")}.`, "view");
  else if (variant) await page.selectVariant(variant);
  await page.answered();
  const parts = [...page.structure.sources, ...page.structure.columns].flatMap(({ name }) => partsOfColumn(name));
  const unknown = open?.filter((name) => !parts.includes(name)) ?? [];
  if (unknown.length) page.notice(`This variant has no part called ${unknown.join(" or ")}.`, "view");
  if (show || open?.length) page.show(show ?? "services");
  if (speed) clock.speed = speed;
  if (at !== undefined || speed === 0) clock.seek(at ?? clock.time_s);
  inside.show(
    open?.filter((name) => parts.includes(name)),
    hide,
  );
  if (until !== undefined && (page.reducedMotion || until <= clock.time_s)) clock.seek(until);
  else if ((speed ?? until) && !page.reducedMotion) clock.play(true, until);
}

// A name such as `db-eu` does not show that it is a copy, so the structures that have arrived say which ones are.
const storeOfCopy = new Map<string, string>();

export function rememberCopies({ columns, copies = {} }: Structure) {
  for (const { name } of columns) storeOfCopy.delete(withoutShard(name));
  for (const [copy, store] of Object.entries(copies)) storeOfCopy.set(copy, store);
}

const withoutShard = (name: string) => name.replace(/-s\d+$/, "");

/** Return the names of the parts that a column counts for: its own, and for `db-s3` or the copy `db-eu` also `db`. */
export function partsOfColumn(name: string) {
  const whole = withoutShard(name);
  return [...new Set([name, whole, storeOfCopy.get(whole) ?? whole])];
}

/** Read URL parameters. An invalid number is reported and left out. */
export function parseView(parameters: string | Record<string, string>, report = (_problem: string) => {}): View {
  const view: View = {};
  for (const [key, text] of new URLSearchParams(parameters)) {
    if (key === "variant") view[key] = text;
    else if (key === "show" && (text === "services" || text === "machines")) view[key] = text;
    else if (key === "show") report(`show: got “${text}”; must be services or machines.`);
    else if (key === "open" || key === "hide") view[key] = text.split(",").flatMap((name) => name.trim() || []);
    else if (key === "at" || key === "until" || key === "speed") {
      const value = Number(text.replace(/s$/, "") || "none");
      if (Number.isFinite(value) && value >= 0) view[key] = value;
      else report(`${key}: got “${text}”; must be a number of at least 0, such as 0.5.`);
    }
  }
  return view;
}
