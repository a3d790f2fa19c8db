// Converts time series to SVG step paths. Each time window is a horizontal segment from the start of the window, so the
// effect of a fault begins at the edge of its shaded interval.

import type { Period, TimeSeries } from "../data/protocol";

export type Series = ReturnType<typeof curve>;

/** The colour classes of the first and the second line of the latency chart. */
const LINE_KINDS = ["median", "slow"] as const;

// Extract the plotted data from a time series: rates and latencies per window, and the window positions.
export function curve(course: TimeSeries, duration_s: number) {
  const { window_s } = course;
  const starts_s = course.starts_s.filter((start) => start < duration_s); // the run before an edit may be longer
  const shown = <T>(values: T[]) => values.slice(0, starts_s.length);
  const ends_s = starts_s.map((start) => Math.min(start + window_s, duration_s));
  const rate = (counts: number[]) => shown(counts).map((count, index) => count / (ends_s[index] - starts_s[index]));
  const good = rate(course.good),
    late = rate(course.late),
    failed = rate(course.failed);
  const answered = good.map((value, index) => value + late[index]);
  const ended = answered.map((value, index) => value + failed[index]);
  const [p50_s, p99_s] = [course.p50_s, course.p99_s].map(shown);
  const named = course.means_s ?? Object.entries({ p50: p50_s, p99: p99_s });
  const latencies = named.map(([name, values_s], index) => ({
    kind: LINE_KINDS[index],
    name,
    values_s: shown(values_s),
  }));
  const showsMeans = Boolean(course.means_s);
  return { starts_s, ends_s, good, late, failed, answered, ended, p50_s, p99_s, latencies, showsMeans };
}

export const latencyValues = ({ latencies }: Series) => latencies.flatMap(({ values_s }) => values_s);

// Return the index of the window that contains a time, or -1 if there is no data for it yet.
export function windowAt(series: Series, time_s: number) {
  const last = series.starts_s.length - 1;
  if (last < 0 || time_s > series.ends_s[last] + 1e-9) return -1;
  const after = series.starts_s.findIndex((start) => start > time_s + 1e-9);
  return after < 0 ? last : Math.max(after - 1, 0);
}

// Choose the windows to draw. If not all fit, keep the extremes of each group: lowest goodput, most requests and highest
// latency. Each is a real window, so no peak is lost.
export function kept(series: Series, room: number, [from_s, to_s]: Period) {
  const visible = [...series.starts_s.keys()].filter(
    (index) => series.ends_s[index] > from_s && series.starts_s[index] < to_s,
  );
  const count = visible.length;
  if (count <= room) return visible;
  const size = Math.ceil((3 * count) / room);
  const chosen = new Set<number>();
  for (let first = 0; first < count; first += size) {
    const group = visible.slice(first, first + size);
    const most = (value: (value: number) => number) =>
      chosen.add(group.reduce((best, index) => (value(index) > value(best) ? index : best)));
    most((index) => -series.good[index]);
    most((index) => series.ended[index]);
    most((index) => ((series.p99_s[index] ?? 0) < 0 ? Infinity : (series.p99_s[index] ?? -1)));
  }
  return [...chosen].sort((a, b) => a - b);
}

// Return horizontal segments [from, to, y] for the kept windows, skipping those where `y` returns null.
function pieces<Y>(
  series: Series,
  windows: number[],
  x: (value: number) => number,
  y: (window: number) => Y,
): [number, number, Y][] {
  return windows.map((window, place) => {
    const next = windows[place + 1];
    return [
      x(series.starts_s[window]),
      x(next === undefined ? series.ends_s[window] : series.starts_s[next]),
      y(window),
    ];
  });
}

const at = (value: number) => value.toFixed(1);

// A line has a gap at each window without a value.
export function line(
  series: Series,
  windows: number[],
  x: (value: number) => number,
  y: (window: number) => number | null,
) {
  let [path, command] = ["", "M"];
  for (const [from, to, height] of pieces(series, windows, x, y)) {
    if (height !== null) path += `${command}${at(from)} ${at(height)}H${at(to)}`;
    command = height === null ? "M" : "L";
  }
  return path;
}

// The area between two heights.
export function band(
  series: Series,
  windows: number[],
  x: (value: number) => number,
  low: (value: number) => number,
  high: (value: number) => number,
) {
  if (!windows.length) return "";
  const upper = pieces(series, windows, x, high),
    lower = pieces(series, windows, x, low).reverse();
  const there = upper.map(([, to, y]) => `V${at(y)}H${at(to)}`).join("");
  const back = lower.map(([from, , y]) => `V${at(y)}H${at(from)}`).join("");
  return `M${at(upper[0][0])} ${at(lower.at(-1)![2])}${there}${back}Z`;
}
