// Titles and legends of both charts, with the values of one time window. Fixed positions keep entries from jumping.

import { briefRate, seconds, svg } from "../common/drawing";
import type { Series } from "./curves";
import type { ChartData, ChartLayout } from "./time-series";

type Entry = [kind: keyof typeof NARROW, distance: number, name: string, reading: string];

const NARROW_REM = 25; // below this width, as on a phone, names move closer and numbers give way to the title
const LONG_TITLE_REM = 33; // below this width the title is abbreviated
const NARROW = { good: 14.2, late: 8.7, failed: 5, median: 12, slow: 7.8 };
const TOO_FEW = ": too few"; // explains a missing p99 line, so narrow charts show it too
const NO_LATENCIES: Series["latencies"] = [
  { kind: "median", name: "p50", values_s: [] },
  { kind: "slow", name: "p99", values_s: [] },
];

export function legend(group: SVGElement, frame: ChartLayout, { now: series, objectives }: ChartData, window: number) {
  const { strip, middle, rem } = frame;
  group.replaceChildren();
  const rate = (name: "good" | "late" | "failed") => {
    const value = !series || window < 0 ? null : series[name][window];
    return value === null ? "" : value > 0 && value < 0.1 ? " < 0.1" : ` ${briefRate(value)}`;
  };
  const timely: Entry[] = [
    ["good", 18.6, "on time", rate("good")],
    ["late", 11.5, "late", rate("late")],
  ];
  const answers: Entry[] = objectives.length ? timely : [["good", 18, "succeeded", rate("good")]];
  row(group, frame, strip - 0.45 * rem, "Requests per second", [...answers, ["failed", 6, "failed", rate("failed")]]);
  const delay = (values_s: (number | null)[]) => {
    if (series?.ended.some(Boolean) && values_s.every((value) => value === null)) return TOO_FEW;
    const value_s = !series || window < 0 ? null : values_s[window];
    if (value_s === null) return window >= 0 && series?.ended[window] ? TOO_FEW : "";
    return value_s < 0 ? ": no reply" : ` ${seconds(value_s, 2)}`;
  };
  const distances = series?.showsMeans ? { median: 21, slow: 10.5 } : { median: 18.6, slow: 9.3 };
  const entries = (series?.latencies ?? NO_LATENCIES).map(
    ({ kind, name, values_s }): Entry => [kind, distances[kind], name, delay(values_s)],
  );
  row(group, frame, middle + 1.6 * rem, series?.showsMeans ? "Mean latency" : "Latency", entries);
}

// Entries: [colour class, distance from the right edge in rem, name, number]. Numbers are omitted in print.
function row(group: SVGElement, { right, rem }: ChartLayout, y: number, title: string, entries: Entry[]) {
  const isNarrow = right < NARROW_REM * rem;
  svg(
    "text",
    { class: "title", x: 0, y },
    group,
    right < LONG_TITLE_REM * rem ? title.replace(" per second", "/s") : title,
  );
  for (const [kind, distance, name, reading] of entries) {
    const x = right - (isNarrow ? NARROW[kind] : distance) * rem;
    svg("rect", { class: `key ${kind}`, x, y: y - 0.68 * rem, width: 0.75 * rem, height: 0.75 * rem, rx: 2 }, group);
    const text = svg("text", { class: "entry", x: x + 1.05 * rem, y }, group, name);
    if (!isNarrow || (kind === "slow" && reading === TOO_FEW)) svg("tspan", { class: "reading" }, text, reading);
  }
}
