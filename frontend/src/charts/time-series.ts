// The time series charts: request outcomes and latency, on a shared time axis.

import { clock, clockStep, number, seconds, step, svg, ticks, ticksBetween } from "../common/drawing";
import type { PartialResult, Result } from "../data/protocol";
import type { Page } from "../state/page";
import type { AxisLimits, LatencyAxis } from "./axis-limits";
import { linearLimit, need, scales } from "./axis-limits";
import type { Series } from "./curves";
import { band, curve, kept, line } from "./curves";
import { arrange, mark, shade } from "./intervals";
import { legend } from "./legend";
import { fadeContext, MARGINS, timeScale, visibleTimes } from "./period";
import { marker } from "./time-marker";

export type ChartData = ReturnType<typeof chartData>;
export type ChartLayout = ReturnType<typeof layout>;

/** What follows `horizon_s` is covered until the clock gets there. */
export function timeSeriesCharts(root: HTMLElement, page: Page, horizon_s = Infinity, axis?: LatencyAxis) {
  const picture = svg("svg", { class: "time-series" }, root);
  const scene = svg("g", { "aria-hidden": "true" }, picture);
  hatch(picture);
  const fit = scales(() => drawSoon());
  const time = marker(root, picture, page);
  let due = 0;

  const drawSoon = () => (due ||= requestAnimationFrame(draw));
  page.on("structure", drawSoon);
  page.on("period", drawSoon);
  page.on("result", () => {
    fit.moved(!page.result?.growing);
    drawSoon();
  });
  const knownUntil = () => (page.hidesFuture ? page.clock.reading_s : horizon_s);
  let drawnUntil_s = horizon_s;
  page.on("clock", () => {
    if (page.clock.time_s > horizon_s) horizon_s = Infinity;
    if (knownUntil() !== drawnUntil_s) drawSoon();
  });
  new ResizeObserver(drawSoon).observe(root);

  function draw() {
    due = 0;
    if (!page.structure || !root.clientWidth) return;
    drawnUntil_s = knownUntil();
    const data = chartData(page, drawnUntil_s);
    const frame = layout(root, data, fit.to(data), axis);
    picture.setAttribute("viewBox", `0 0 ${frame.width} ${frame.height}`);
    drawScene(scene, frame, data, drawnUntil_s);
    time.follow(frame, data);
  }
}

/** Draw both charts once, without a time marker. */
export function drawStillCharts(root: HTMLElement, page: Page) {
  const picture = svg("svg", { class: "time-series" }, root);
  const horizon_s = page.hidesFuture ? page.clock.time_s : Infinity;
  const data = chartData(page, horizon_s);
  const frame = layout(root, data, need(data));
  hatch(picture);
  drawScene(svg("g", {}, picture), frame, data, horizon_s);
  legend(svg("g", {}, picture), frame, data, -1);
  return frame;
}

function drawScene(scene: SVGElement, frame: ChartLayout, data: ChartData, horizon_s: number) {
  scene.replaceChildren();
  shade(scene, data.shaded, frame);
  drawAxes(scene, frame, data);
  drawRequests(scene, frame, data);
  drawDelays(scene, frame, data, horizon_s);
  fadeContext(scene, data.period, frame.x, frame.top, frame.middle);
  fadeContext(scene, data.period, frame.x, frame.none, frame.bottom);
  mark(scene, data, frame);
  if (horizon_s < data.duration_s) coverFuture(scene, frame, horizon_s);
}

function coverFuture(scene: SVGElement, { x, right, top, bottom }: ChartLayout, from_s: number) {
  const area = { x: x(from_s), y: top - 4, width: right - x(from_s) + 3, height: bottom - top + 6 };
  svg("rect", { class: "future", ...area }, scene);
}

// Failed requests are hatched, so that they can be distinguished without colour.
function hatch(picture: SVGElement) {
  const pattern = svg(
    "pattern",
    { id: "hatch", width: 6, height: 6, patternUnits: "userSpaceOnUse", patternTransform: "rotate(45)" },
    svg("defs", {}, picture),
  );
  svg("rect", { class: "hatch-background", width: 6, height: 6 }, pattern);
  svg("rect", { class: "stripe", width: 1.5, height: 6 }, pattern);
}

// Collect the data to draw: the current curves, those before the last change, other runs, and shaded intervals.
function chartData(page: Page, horizon_s: number) {
  const { duration_s, warmup_s, sources } = page.structure;
  const { result, last, before } = page;
  const known = (one: Result | PartialResult | null) =>
    one?.course?.starts_s.length ? curve(one.course, duration_s) : null;
  const warmup = warmup_s > 0 ? [{ name: "warm-up", kind: "warmup", from_s: 0, to_s: warmup_s }] : [];
  const faults = (result?.shaded ?? last?.shaded ?? []).filter(({ from_s }) => from_s < horizon_s);
  const visible = visibleTimes(page);
  const events = (!result?.growing && horizon_s === Infinity && result?.events) || []; // some are dated back
  const bands = [...warmup, ...faults.map((one) => ({ ...one, to_s: Math.min(one.to_s ?? duration_s, duration_s) }))];
  const now = known(result);
  // If most windows have too few requests for a p99, the chart shows that of the whole runs.
  const lacksP99 = now && !now.showsMeans && now.p99_s.filter((value) => value === null).length > now.p99_s.length / 2;
  return {
    duration_s,
    warmup_s,
    visible,
    period: page.period,
    nameOfBefore: page.nameOfBefore,
    now,
    overallP99_s: (lacksP99 && horizon_s === Infinity && !result?.growing && result?.p99_s) || null,
    before: known(before),
    others: (!result?.growing && result?.others) || [],
    events: events.filter(([at_s]) => at_s >= visible[0] && at_s <= visible[1]),
    shaded: bands.filter(({ from_s, to_s }) => to_s >= visible[0] && from_s <= visible[1]),
    objectives: [...new Set(sources.map((source) => source.objective_s ?? 0).filter((value) => value > 0))],
  };
}

// Compute the layout in pixels. All lengths scale with the page's font size.
function layout(root: HTMLElement, data: ChartData, scale: AxisLimits, axis: LatencyAxis = "logarithmic") {
  const { clientWidth: width, clientHeight: height } = root;
  const rem = parseFloat(getComputedStyle(document.documentElement).fontSize);
  const type = 0.9 * rem,
    row = 1.2 * rem,
    strip = 1.5 * rem;
  const left = MARGINS.left * rem,
    right = width - MARGINS.right * rem;
  const x = timeScale(data.visible, left, right);
  const names = arrange(data.shaded, x, right, type);
  const top = strip + names.rows * row + 0.45 * rem,
    bottom = height - 1.6 * rem;
  const gap = 3.9 * rem; // holds the second title and the row for requests without a response
  const middle = top + (bottom - top - gap) / 2,
    none = middle + gap - 1.2 * rem,
    slowest = middle + gap;
  const rate = (value: number) => middle - (middle - top) * Math.min(value / scale.rate, 1);
  const linearLimit_s = axis === "linear" ? linearLimit(data) : null;
  const share = (value: number) =>
    linearLimit_s
      ? value / linearLimit_s
      : Math.log((value || scale.fast) / scale.fast) / Math.log(scale.slow / scale.fast);
  const height_s = (value: number) => bottom - (bottom - slowest) * share(value);
  const delay = (value: number | null, lane = 0) =>
    value === null ? null : value < 0 ? none + lane * 0.4 * rem : height_s(value);
  return {
    width,
    height,
    rem,
    type,
    row,
    strip,
    left,
    right,
    top,
    middle,
    none,
    slowest,
    bottom,
    names,
    times: [] as { tick: SVGElement; from: number; to: number }[],
    x,
    rate,
    delay,
    linearLimit_s,
    scale,
  };
}

function drawAxes(scene: SVGElement, frame: ChartLayout, { visible, now, before }: ChartData) {
  const { left, right, top, middle, bottom, rem, type, x, rate, delay, scale } = frame;
  const rule = (y: number, text: string) => {
    svg("path", { class: "rule", d: `M${left} ${y}H${right}` }, scene);
    svg("text", { class: "tick end", x: left - 0.5 * rem, y: y + 0.35 * type }, scene, now || before ? text : "");
  };
  const rateStep = step(scale.rate, Math.max((middle - top) / (2.2 * rem), 1));
  for (const value of ticks(scale.rate, Math.min(rateStep, scale.rate))) rule(rate(value), number(value));
  if (frame.linearLimit_s) {
    for (const value of ticks(frame.linearLimit_s, frame.linearLimit_s / 2))
      rule(delay(value)!, value ? seconds(value) : "0 s");
  } else {
    const decadesPerTick = Math.ceil(type / Math.max(bottom - delay(10 * scale.fast)!, 1));
    for (let value = scale.fast; value < scale.slow * 1.01; value *= 10 ** decadesPerTick)
      rule(delay(value)!, value === scale.fast && scale.hasZero ? "0 s" : seconds(value));
  }
  const by = clockStep(visible[1] - visible[0], (right - left) / (5 * rem));
  frame.times = ticksBetween(visible, by).map((time_s) => {
    const at = x(time_s),
      words = clock(time_s, by),
      width = 0.5 * words.length * rem;
    const [side, from] =
      time_s === 0 ? ["start", at] : at > right - width / 2 ? ["end", at - width] : ["middle", at - width / 2];
    const tick = svg("text", { class: `tick ${side}`, x: at, y: bottom + 1.2 * rem }, scene, words);
    return { tick, from, to: from + width };
  });
}

function drawRequests(scene: SVGElement, frame: ChartLayout, data: ChartData) {
  const { now, before, others } = data;
  const { x, rate, left, right, middle, rem } = frame;
  const room = (right - left) / 2;
  if (now) {
    const windows = kept(now, room, data.visible);
    const area = (name: string, low: number[], high: number[]) => {
      const d = band(
        now,
        windows,
        x,
        (window) => rate(low[window]),
        (window) => rate(high[window]),
      );
      svg("path", { class: `area ${name}`, d }, scene);
    };
    area(
      "good",
      now.good.map(() => 0),
      now.good,
    );
    area("late", now.good, now.answered);
    area("failed", now.answered, now.ended);
    for (const other of others) {
      const count = (window: number) => other[window] / (now.ends_s[window] - now.starts_s[window]);
      const d = line(now, windows, x, (window) => (window < other.length ? rate(count(window)) : null));
      svg("path", { class: "other", d }, scene);
    }
    if (!now.ended.some((value) => value > 0)) {
      svg("text", { class: "tick middle", x: (left + right) / 2, y: middle - rem }, scene, "No request has finished");
    }
  }
  if (!before) return;
  svg(
    "path",
    {
      class: "ghost good",
      d: line(before, kept(before, room, data.visible), x, (window) => rate(before.good[window])),
    },
    scene,
  );
  labelPreviousCurve(scene, frame, data, "dotted", (series, window) => rate(series.good[window]));
}

function drawDelays(scene: SVGElement, frame: ChartLayout, data: ChartData, horizon_s: number) {
  const { now, before, objectives, overallP99_s } = data;
  const { x, delay, none, left, right, rem } = frame;
  const room = (right - left) / 2;
  for (const objective_s of objectives)
    svg("path", { class: "objective", d: `M${left} ${delay(objective_s)}H${right}` }, scene);
  const curves = (series: Series, name: string) => {
    const windows = kept(series, room, data.visible);
    for (const { kind, values_s } of [...series.latencies].reverse()) {
      const d = line(series, windows, x, (window) => delay(values_s[window], kind === "median" ? 1 : 0));
      svg("path", { class: `${name} ${kind}`, d }, scene);
    }
  };
  if (before) curves(before, "ghost");
  if (now) curves(now, "delay");
  labelPreviousCurve(scene, frame, data, "grey", (series, window) => delay(series.p99_s[window]));
  labelObjectives(scene, frame, objectives);
  if (overallP99_s) {
    const y = delay(overallP99_s)!;
    svg("path", { class: "overall-p99", d: `M${left} ${y}H${right}` }, scene);
    const place = {
      x: Math.max(left, x(data.warmup_s)) + 0.3 * rem,
      y: y < frame.slowest + rem ? y + rem : y - 0.3 * rem,
    };
    svg("text", { class: "note", ...place }, scene, `p99 of all runs: ${seconds(overallP99_s)}`);
  }
  const lacksReply = ({ starts_s, latencies }: Series) =>
    starts_s.some(
      (start_s, window) => start_s < horizon_s && latencies.some(({ values_s }) => (values_s[window] ?? 0) < 0),
    );
  if ([now, before].some((series) => series && lacksReply(series))) {
    svg("text", { class: "tick end", x: left - 0.5 * rem, y: none + 0.45 * rem }, scene, "no reply");
  }
}

// Objectives share a label if theirs would overlap.
function labelObjectives(scene: SVGElement, { delay, slowest, right, rem }: ChartLayout, objectives: number[]) {
  const labels: { y: number; limits: string[] }[] = [];
  for (const objective_s of [...objectives].sort((a, b) => b - a)) {
    const height = delay(objective_s)!,
      y = height < slowest + rem ? height + rem : height - 0.3 * rem;
    const above = labels.at(-1);
    if (above && y < above.y + 1.1 * rem) above.limits.unshift(seconds(objective_s));
    else labels.push({ y, limits: [seconds(objective_s)] });
  }
  for (const { y, limits } of labels) {
    const text = limits.length > 2 ? `${limits[0]} to ${limits.at(-1)}` : limits.join(" or ");
    svg("text", { class: "note end", x: right, y }, scene, `late after ${text}`);
  }
}

// Label the grey curve where it is farthest from the new one. The label goes beside a fault that it would cover.
function labelPreviousCurve(
  scene: SVGElement,
  { x, left, right, none, slowest, rem }: ChartLayout,
  { now, before, warmup_s, visible, shaded, nameOfBefore }: ChartData,
  style: string,
  y: (series: Series, window: number) => number | null,
) {
  if (!before) return;
  const far = (window: number) => {
    if (
      y(before, window) === null ||
      before.starts_s[window] < Math.max(warmup_s, visible[0]) ||
      before.ends_s[window] > visible[1]
    )
      return 0;
    return now && window < now.starts_s.length ? Math.abs(y(before, window)! - (y(now, window) ?? 0)) : Infinity;
  };
  const best = before.starts_s.reduce((best, _, window) => (far(window) > far(best) ? window : best), 0);
  if (far(best) < rem) return;
  const middle = x((before.starts_s[best] + before.ends_s[best]) / 2);
  const height = y(before, best)!,
    below = height < slowest && height > none - rem; // the title of the chart is above
  const label = nameOfBefore === "before" ? nameOfBefore : `${style}: ${nameOfBefore}`;
  const half = (0.25 * label.length + 0.2) * rem;
  const covered = shaded.find(
    ({ kind, from_s, to_s }) =>
      kind !== "warmup" && x(to_s) - x(from_s) < 4 * half && x(from_s) < middle + half && x(to_s) > middle - half,
  );
  const hasRoomBefore = covered && x(covered.from_s) - 2 * half > left;
  const centre = !covered ? middle : hasRoomBefore ? x(covered.from_s) - half : x(covered.to_s) + half;
  const place = {
    x: Math.max(left + half, Math.min(centre, right - half)),
    y: height + (below ? 1.1 : -0.35) * rem,
  };
  svg("text", { class: "note middle", ...place }, scene, label);
}
