// The charts that follow from the design, below those of the requests: instances, backlogs and hit ratios.

import { make, setText } from "../common/dom";
import { briefRate, clock, clockStep, seconds, step, svg, ticks, ticksBetween } from "../common/drawing";
import type { DesignChart, Result } from "../data/protocol";
import type { Page } from "../state/page";
import type { LatencyAxis } from "./axis-limits";
import { curve, kept, line, windowAt } from "./curves";
import { fadeContext, MARGINS, timeScale, visibleTimes } from "./period";
import { timeSeriesCharts } from "./time-series";

/** The room beside a title for the value at the current time. */
const READING_REM = 3;
const FORMATS = {
  count: briefRate,
  share: (value: number) => `${Math.round(100 * value)} %`,
  time: (value: number) => seconds(value, 2),
};
const TALL_REM = 10; // a lower chart uses the time axis above it

export function allCharts(root: HTMLElement, page: Page, horizon_s = Infinity, axis?: LatencyAxis) {
  const [main, others] = [make("div", { className: "request-charts" }), make("div", { className: "design-charts" })];
  root.append(main, others);
  timeSeriesCharts(main, page, horizon_s, axis);
  let followers: (() => void)[] = [];

  function draw() {
    if (!page.last || !page.structure || !root.clientWidth) return;
    const charts = page.last.charts ?? [];
    const places = charts.map(() => make("div"));
    others.replaceChildren(...places);
    followers = charts.map((chart, index) => drawDesignChart(places[index], page, chart, horizon_s));
  }

  page.on("result", () => page.result?.growing || draw());
  page.on("period", draw);
  page.on("clock", () => followers.map((follow) => follow()));
  new ResizeObserver(() => requestAnimationFrame(draw)).observe(root);
}

/** Cut off the end of a text that is too wide, and keep all of it as a tooltip. */
function shorten(text: SVGTextElement, width: number) {
  const whole = text.textContent ?? "";
  for (let length = whole.length - 1; length > 0 && text.getComputedTextLength() > width; length--)
    text.textContent = `${whole.slice(0, length)}…`;
  if (text.textContent !== whole) svg("title", {}, text, whole);
}

/** Draw a chart, with the previous state on the same scale. Return the function that moves its time marker. */
export function drawDesignChart(
  root: HTMLElement,
  page: Page,
  { title, unit, values }: DesignChart,
  horizon_s = Infinity,
  needsAxis = false,
) {
  const { clientWidth: width, clientHeight: height } = root;
  const rem = parseFloat(getComputedStyle(document.documentElement).fontSize);
  const [{ duration_s }, format, isTall] = [page.structure, FORMATS[unit], height > TALL_REM * rem];
  const hasAxis = isTall || needsAxis;
  const [left, right, top, bottom] = [
    MARGINS.left * rem,
    width - MARGINS.right * rem,
    1.9 * rem,
    height - (hasAxis ? 1.6 : 0.5) * rem,
  ];
  const series = curve(page.last!.course, duration_s);
  const before = page.before?.charts?.find((one) => one.title === title)?.values;
  const most = Math.max(...[...values, ...(before ?? [])].map((value) => value ?? 0), unit === "time" ? 1e-3 : 1);
  const by = step(most, 5);
  const limit = by * Math.ceil(most / by - 1e-9);
  const [from_s, to_s] = visibleTimes(page);
  const x = timeScale([from_s, to_s], left, right);
  const y = (value: number) => bottom - ((bottom - top) * value) / limit;
  const picture = svg("svg", { class: "time-series", role: "img", "aria-label": title }, root);

  function plot(name: string, { course }: Result, points: DesignChart["values"]) {
    const own = curve(course, duration_s);
    const d = line(own, kept(own, Infinity, [from_s, to_s]), x, (window) =>
      points[window] === null ? null : y(points[window]),
    );
    svg("path", { class: name, d }, picture);
  }

  const heading = svg("text", { class: "title", y: 1.1 * rem }, picture, title) as SVGTextElement;
  shorten(heading, right - READING_REM * rem);
  for (const value of ticks(limit, isTall ? by : limit)) {
    svg("path", { class: "rule", d: `M${left} ${y(value)}H${right}` }, picture);
    svg("text", { class: "tick end", x: left - 0.5 * rem, y: y(value) + 0.3 * rem }, picture, format(value));
  }
  const step_s = clockStep(to_s - from_s, isTall ? 7 : 4);
  for (const time_s of hasAxis ? ticksBetween([from_s, from_s + 0.97 * (to_s - from_s)], step_s) : [])
    svg("text", { class: "tick middle", x: x(time_s), y: bottom + 1.2 * rem }, picture, clock(time_s, step_s));
  if (before) plot("ghost", page.before!, before);
  if (before && isTall)
    svg("text", { class: "entry end", x: right, y: 1.1 * rem }, picture, `grey: ${page.nameOfBefore}`);
  plot("delay median", page.last!, values);
  fadeContext(picture, page.period, x, top, bottom);
  const cover = svg("path", { class: "future" }, picture);
  const marker = svg("path", {}, svg("g", { class: "flag" }, picture));
  const reading = svg("text", { class: "entry end reading", x: right, y: 1.1 * rem }, picture);

  function follow() {
    const [at, value] = [x(page.clock.time_s), values[windowAt(series, page.clock.reading_s)]];
    marker.setAttribute("d", `M${at} ${top}V${bottom}`);
    const known = page.hidesFuture ? at : Math.max(at, x(horizon_s));
    cover.setAttribute("d", known < right ? `M${known} ${top - 2}H${right}V${bottom + 2}H${known}z` : "");
    setText(reading, typeof value === "number" ? format(value) : "");
  }

  follow();
  return follow;
}
