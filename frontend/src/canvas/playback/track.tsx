// The time axis below the picture: faults, over the share of requests that failed or were late.

import type { ReactNode, Ref } from "react";
import { clock, clockStep, ticks } from "../../common/drawing";
import { groupBy } from "../../common/lists";
import { textWidth } from "../../common/text";
import type { Interval, TimeSeries } from "../../data/protocol";
import type { Page } from "../../state/page";
import { type Outcome, usePage } from "../hooks";

const NAME_REM = { font: 0.85, padding: 1 };
const [AXIS_REM, LANE_REM] = [1.25, 1.9];

interface Period {
  name: string;
  at_s: number;
  for_s: number;
  kind?: string;
  episodes?: Interval[];
}

export type Bar = ReturnType<typeof inLanes>[number];

/** Give each fault a lane in which its name has room. The episodes of a simulated fault share one name. */
export function inLanes(editable: Period[], simulated: Interval[], duration_s: number, width_px = 500) {
  const rem = parseFloat(getComputedStyle(document.documentElement).fontSize);
  const shareOf = (name: string) => (rem * (textWidth(name, NAME_REM.font) + NAME_REM.padding)) / width_px;
  const fixed = [...groupBy(simulated, ({ name }) => name)].map(([name, episodes]) => ({
    name: episodes.length > 1 ? `${name} (${episodes.length} times)` : name,
    kind: episodes[0].kind,
    episodes,
    at_s: episodes[0].from_s,
    for_s: Math.max(...episodes.map(({ to_s }) => to_s)) - episodes[0].from_s,
  }));
  const ends: number[] = [];
  return [...editable, ...fixed].map((period, index) => {
    const [start, label] = [period.at_s / duration_s, shareOf(period.name)];
    const end = Math.min(start + period.for_s / duration_s, 1);
    const side =
      label <= end - start
        ? ""
        : end + label <= 1
          ? "after"
          : label <= start
            ? "before"
            : start > 1 - end
              ? "ending"
              : "";
    const free = ends.findIndex((other) => other <= (side === "before" || side === "ending" ? start - label : start));
    const lane = free < 0 ? ends.length : free;
    ends[lane] = side === "after" ? end + label : Math.max(end, start + label);
    return { ...period, lane, side, isFixed: index >= editable.length };
  });
}

export const barStyle = (at_s: number, for_s: number, lane: number, duration_s: number) => ({
  left: `${(100 * at_s) / duration_s}%`,
  width: `${(100 * Math.min(for_s, duration_s - at_s)) / duration_s}%`,
  top: `${AXIS_REM + LANE_REM * lane}rem`,
});

interface Props {
  page: Page;
  outcome?: Outcome;
  duration_s: number;
  bars: Bar[];
  children: ReactNode;
  ref: Ref<HTMLDivElement>;
}

export function Track({ page, outcome, duration_s, bars, children, ref }: Props) {
  const step_s = clockStep(duration_s, 6);
  const lanes = 1 + Math.max(0, ...bars.map(({ lane }) => lane));
  return (
    <div className="lanes">
      <div ref={ref} className="track" style={{ height: `${AXIS_REM + LANE_REM * lanes}rem` }}>
        {outcome && <Harm page={page} series={outcome.result.course} duration_s={duration_s} />}
        {ticks(duration_s * 0.88, step_s).map((time_s) => (
          <span key={time_s} className="tick" style={{ left: `${(100 * time_s) / duration_s}%` }}>
            {clock(time_s, step_s)}
          </span>
        ))}
        {outcome && <Playhead page={page} duration_s={duration_s} />}
        {children}
      </div>
    </div>
  );
}

export function FixedBars({ bars, duration_s }: { bars: Bar[]; duration_s: number }) {
  return bars
    .filter(({ isFixed }) => isFixed)
    .map(({ name, at_s, for_s, lane, side, kind, episodes = [] }) => (
      <span
        key={name}
        className={`fault-bar ${side} ${kind === "job" ? kind : ""}`}
        style={barStyle(at_s, for_s, lane, duration_s)}
      >
        {episodes.length > 1 &&
          episodes.map(({ from_s, to_s }) => (
            <span
              key={`${from_s} ${to_s}`}
              className="episode"
              style={{ left: `${(100 * (from_s - at_s)) / for_s}%`, width: `${(100 * (to_s - from_s)) / for_s}%` }}
            />
          ))}
        <span className="fault-name">{name}</span>
      </span>
    ));
}

function Harm({
  page,
  series: { starts_s, window_s, good, late, failed },
  duration_s,
}: {
  page: Page;
  series: TimeSeries;
  duration_s: number;
}) {
  const past = usePage(
    page,
    () => starts_s.filter((start_s) => !page.hidesFuture || start_s + window_s <= page.clock.time_s).length,
  );
  const area = (count: (index: number) => number) =>
    `M${starts_s[0] ?? 0} 1${starts_s
      .slice(0, past)
      .map((_, index) => `V${1 - count(index) / (good[index] + late[index] + failed[index] || 1)}h${window_s}`)
      .join("")}V1z`;
  return (
    <svg
      viewBox={`0 0 ${duration_s} 1`}
      preserveAspectRatio="none"
      role="img"
      aria-label="Share of failed and late requests"
    >
      <path className="late" d={area((index) => late[index] + failed[index])} />
      <path className="failed" d={area((index) => failed[index])} />
    </svg>
  );
}

function Playhead({ page, duration_s }: { page: Page; duration_s: number }) {
  const time_s = usePage(page, () => page.clock.reading_s);
  return (
    <input
      type="range"
      aria-label="Time shown on the canvas"
      aria-valuetext={clock(time_s)}
      max={duration_s}
      step="any"
      value={time_s}
      onChange={({ target }) => page.seek(target.valueAsNumber)}
    />
  );
}
