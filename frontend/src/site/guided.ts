// The frame that lessons and challenges share. sim/ui/site/pages.py writes its HTML.

import { timeSeriesCharts } from "../charts/time-series";
import { make, setText } from "../common/dom";
import type { Page } from "../state/page";

export const place = (id: "header" | "loading" | "guide" | "stage" | "charts") => document.getElementById(id)!;

export function showTitle(title: string, ...tools: HTMLElement[]) {
  document.title = `${title} · dsim`;
  setText(document.querySelector("h1")!, title);
  place("header").append(...tools);
  place("loading").remove();
}

export function showCharts(page: Page, horizon_s?: number, draw = timeSeriesCharts) {
  window.page = page; // for tests
  const root = make("div");
  place("charts").replaceChildren(root);
  draw(root, page, horizon_s);
}

/** Hide the charts and the timeline behind a message. Without one, show them. */
export function conceal(message = "") {
  document.body.classList.toggle("concealed", Boolean(message));
  place("charts").dataset.message = message;
}
