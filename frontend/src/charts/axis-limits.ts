// The axis ranges of both charts. They grow immediately when a curve needs it, but shrink only after the page has been
// idle for a while with no button pressed, so they stay stable during a drag.

import { step } from "../common/drawing";
import { latencyValues } from "./curves";
import type { ChartData } from "./time-series";

export interface AxisLimits {
  rate: number;
  fast: number;
  slow: number;
  /** Whether the lowest line of the logarithmic axis stands for a latency of 0. */
  hasZero: boolean;
}

export type LatencyAxis = "logarithmic" | "linear";

const QUIET_MS = 700;

export function scales(redraw: () => void) {
  let held: AxisLimits | null = null,
    quiet = true,
    timer = 0,
    pressed = false;
  addEventListener("pointerdown", () => (pressed = true), true);
  for (const end of ["pointerup", "pointercancel"]) addEventListener(end, () => (pressed = false), true);

  const settle = (): void => {
    if (pressed) {
      wait();
      return;
    }
    quiet = true;
    redraw();
  };
  const wait = () => (timer = setTimeout(settle, QUIET_MS));

  return {
    // Handle new curves; `whole` is true when the run is complete.
    moved(whole: boolean) {
      quiet = false;
      clearTimeout(timer);
      if (whole) wait();
    },
    to(data: ChartData) {
      const needed = need(data);
      held =
        quiet || !held
          ? needed
          : {
              rate: Math.max(held.rate, needed.rate),
              fast: Math.min(held.fast, needed.fast),
              slow: Math.max(held.slow, needed.slow),
              hasZero: needed.hasZero,
            };
      return held;
    },
  };
}

// Return axis limits that contain all curves: requests per second from 0, and latency in powers of ten.
export function need({ now, before, objectives, overallP99_s }: ChartData) {
  const curves = [now, before].filter((series) => series !== null);
  const most = Math.max(0, ...curves.flatMap((series) => series.ended));
  const by = step(1.04 * most, 5);
  const delays = [...curves.flatMap(latencyValues), ...objectives, overallP99_s].filter(
    (value): value is number => value !== null && value > 0,
  );
  const fast = delays.length ? 10 ** Math.floor(Math.log10(Math.min(...delays)) + 1e-9) : 0.001;
  const slow = delays.length ? 10 ** Math.ceil(Math.log10(Math.max(...delays)) - 1e-9) : 1;
  const hasZero = curves.some((series) => series.p50_s.includes(0));
  return {
    hasZero,
    rate: most ? by * Math.ceil((1.04 * most) / by) : 1,
    fast: hasZero ? fast / 10 : fast,
    slow: Math.max(slow, 10 * fast),
  };
}

/** Return the end of a linear latency axis that contains the current curves and the objectives. */
export function linearLimit({ now, objectives, overallP99_s }: ChartData) {
  const delays = [...(now ? latencyValues(now) : []), ...objectives, overallP99_s];
  const most = Math.max(1e-3, ...delays.map((value) => value ?? 0));
  const by = step(most, 5);
  return by * Math.ceil(most / by);
}
