// Exports the drawing, the messages or one chart alone, for a slide.

import type { Size } from "../canvas/board/geometry";
import { drawDesignChart } from "../charts/design-charts";
import { drawStillCharts } from "../charts/time-series";
import { make } from "../common/dom";
import { svg } from "../common/drawing";
import type { Page } from "../state/page";
import { pageImage, slideImage } from "./image";
import { drawingCopy, shownDrawing, standalone } from "./inline-styles";

type Figure = Size & { element: SVGElement };
export const WHOLE_PAGE = "Whole page";
const CHART_REM = { width: 40, height: 20 };

/** Return the images that can be saved now, by name. Each takes a caption. */
export function availableImages(page: Page) {
  const figures = new Map<string, () => Figure>();
  const messages = document.querySelector(".space-time .rows:has(svg)");
  if (shownDrawing()) figures.set("Drawing", () => drawingCopy()!);
  if (messages) figures.set("Messages", () => standalone(messages)!);
  figures.set("Requests", () => requestChart(page, false));
  figures.set("Latency", () => requestChart(page, true));
  for (const chart of page.last?.charts ?? [])
    figures.set(chart.title, () => offScreen(1, (root) => drawDesignChart(root, page, chart))[0]);
  return new Map<string, (caption: string) => SVGElement>([
    [WHOLE_PAGE, (caption) => pageImage(page, caption)],
    ...[...figures].map(([name, copy]) => [name, (caption: string) => slideImage(name, copy(), caption)] as const),
  ]);
}

// A chart is drawn again in the shape of a slide, and without its time marker.
function offScreen<T>(rows: number, draw: (root: HTMLElement) => T) {
  const root = document.body.appendChild(make("div"));
  const [width, height] = [`${CHART_REM.width}rem`, `${rows * CHART_REM.height}rem`];
  Object.assign(root.style, { position: "fixed", visibility: "hidden", width, height });
  const drawn = draw(root);
  for (const marker of root.querySelectorAll(".flag, .entry.reading")) marker.remove();
  const figure = standalone(root)!;
  root.remove();
  return [figure, drawn] as const;
}

// The two charts share their time axis, so the upper one is joined to it.
function requestChart(page: Page, isLatency: boolean): Figure {
  const [both, { width, height, left, middle, bottom, rem }] = offScreen(2, (root) => drawStillCharts(root, page));
  const element = svg("g", {});
  const crop = (x: number, from: number, to: number, y: number) => {
    const size = { width: width - x, height: to - from };
    const viewBox = `${x} ${from} ${size.width} ${size.height}`;
    svg("svg", { x, y, ...size, viewBox }, element).append(both.element.cloneNode(true));
    return y + size.height;
  };
  const border = middle + 0.5 * rem;
  if (isLatency) return { element, width, height: crop(0, border, height, 0) };
  return { element, width, height: crop(left - 2, bottom + 0.3 * rem, height, crop(0, 0, border, 0)) };
}
