// The timeline: faults that can be dropped, moved and resized, over the share of requests that failed or were late.

import { CloudOff, Flame, Pause, Scissors, Snail, WifiOff } from "lucide-react";
import { type KeyboardEvent, type PointerEvent, useState } from "react";
import { clock, step } from "../../common/drawing";
import type { Draft } from "../draft";
import { type Outcome, useSize } from "../hooks";
import { FAULTS, type FaultKind, parseSeconds, reschedule } from "../model/faults";
import { at, entries } from "../model/tree";
import { Playback } from "../playback/playback";
import { type Bar, barStyle, FixedBars, inLanes, Track } from "../playback/track";
import { DRAGGED, draggable } from "./buttons";

const ICONS = { crash: Flame, pause: Pause, slow: Snail, cut: Scissors, outage: CloudOff, loss: WifiOff };

export const snapTime = (time_s: number, duration_s: number) =>
  step(duration_s, 120) * Math.round(time_s / step(duration_s, 120));

interface Props {
  draft: Draft;
  outcome?: Outcome;
  duration_s: number;
  target?: string;
  selection: string;
  select: (id: string) => void;
  add: (kind: FaultKind, at_s?: number) => void;
}

export function Timeline({ draft, outcome, duration_s, target, selection, select, add }: Props) {
  const overrides = draft.page.info.file?.changes.filter((change) => change.startsWith("failures")) ?? [];
  const faults = entries(overrides.includes("failures=null") ? {} : draft.design().failures).map(([name, fault]) => {
    const at_s = parseSeconds(at(fault, "at"));
    const for_s = parseSeconds(at(fault, "for")) || duration_s - (at_s || 0);
    return { name, at_s, for_s };
  });
  // A fault without a time in the run has no bar of its own. The run says whether and when it occurred.
  const periods = faults.filter(({ at_s }) => at_s < duration_s);
  const untimed = faults.filter((fault) => !periods.includes(fault));
  const entryOf = (episode: string) =>
    faults.find(({ name }) => name === episode) ?? faults.find(({ name }) => episode.startsWith(name));
  const others = (outcome?.result.shaded ?? []).filter(({ name }) => !periods.includes(entryOf(name)!));
  const { chaos, rollouts } = draft.design();
  const fixed =
    chaos || rollouts || overrides.length || draft.page.state.acts.length
      ? others
      : others.filter(({ kind, name }) => kind === "job" || entryOf(name));
  const [track, size] = useSize();
  const bars = inLanes(periods, fixed, duration_s, size?.width);
  return (
    <section
      className="timeline"
      aria-label="Timeline"
      onDragOver={(event) => event.dataTransfer.types.includes(DRAGGED) && event.preventDefault()}
      onDrop={({ dataTransfer, currentTarget, clientX }) => {
        const { left, width } = currentTarget.querySelector(".track")!.getBoundingClientRect();
        const kind = dataTransfer.getData(DRAGGED);
        if (Object.hasOwn(FAULTS, kind))
          add(kind as FaultKind, duration_s * Math.max(0, Math.min((clientX - left) / width, 0.95)));
      }}
    >
      <Playback page={draft.page} />
      <div className="chips">
        {(Object.keys(FAULTS) as FaultKind[]).map((kind) => {
          const Icon = ICONS[kind];
          return (
            <button
              type="button"
              key={kind}
              disabled={!target}
              title={`Click to strike ${target}, or drag onto what should fail, or onto the timeline`}
              {...draggable(kind)}
              onClick={() => add(kind)}
            >
              <Icon />
              {FAULTS[kind]}
            </button>
          );
        })}
      </div>
      <Track ref={track} page={draft.page} outcome={outcome} duration_s={duration_s} bars={bars}>
        <FixedBars bars={bars} duration_s={duration_s} />
        {bars
          .filter(({ isFixed }) => !isFixed)
          .map((bar) => (
            <FaultBar
              key={bar.name}
              {...bar}
              draft={draft}
              duration_s={duration_s}
              isSelected={selection === `failures.${bar.name}`}
              select={() => select(`failures.${bar.name}`)}
            />
          ))}
      </Track>
      {untimed.length > 0 && (
        <div className="untimed-faults">
          {untimed.map(({ name }) => (
            <button
              type="button"
              key={name}
              data-id={`failures.${name}`}
              aria-current={selection === `failures.${name}`}
              onClick={() => select(`failures.${name}`)}
            >
              {name}
              {outcome && !others.some((one) => entryOf(one.name)?.name === name) && <small>not in this run</small>}
            </button>
          ))}
        </div>
      )}
    </section>
  );
}

interface BarProps extends Bar {
  draft: Draft;
  duration_s: number;
  isSelected: boolean;
  select: () => void;
}

function FaultBar({ draft, name, at_s, for_s, lane, side, duration_s, isSelected, select }: BarProps) {
  const [drag, setDrag] = useState<{ key: "at" | "for"; startX: number; by_s: number } | null>(null);
  const step_s = step(duration_s, 120);
  const shifted = (key: "at" | "for", by_s = drag?.key === key ? drag.by_s : 0) =>
    key === "at" ? Math.max(0, Math.min(at_s + by_s, duration_s - step_s)) : Math.max(for_s + by_s, step_s);
  const shift = (key: "at" | "for", by_s: number) =>
    by_s && draft.change((next) => reschedule(next, name, key, shifted(key, by_s)));

  function onPointerDown({ target, currentTarget, pointerId, clientX }: PointerEvent) {
    currentTarget.setPointerCapture(pointerId);
    setDrag({ key: (target as Element).matches(".grip") ? "for" : "at", startX: clientX, by_s: 0 });
  }

  function onKeyDown(event: KeyboardEvent) {
    const direction = { ArrowLeft: -1, ArrowRight: 1 }[event.key];
    if (!direction) return;
    event.preventDefault();
    shift(event.shiftKey ? "for" : "at", direction * step_s);
  }

  return (
    <button
      type="button"
      className={`fault-bar ${side}`}
      data-id={`failures.${name}`}
      aria-current={isSelected}
      title="Drag to move; drag its end to resize. Keys: ← →, with Shift to resize"
      style={barStyle(shifted("at"), shifted("for"), lane, duration_s)}
      onClick={select}
      onKeyDown={onKeyDown}
      onPointerDown={onPointerDown}
      onPointerMove={({ clientX, currentTarget }) =>
        drag &&
        setDrag({
          ...drag,
          by_s: snapTime((duration_s * (clientX - drag.startX)) / currentTarget.parentElement!.clientWidth, duration_s),
        })
      }
      onPointerUp={() => drag && shift(drag.key, drag.by_s)}
      onLostPointerCapture={() => setDrag(null)}
    >
      <span className="grip" />
      <span className="fault-name">{drag?.by_s ? `${drag.key} ${clock(shifted(drag.key), step_s)}` : name}</span>
    </button>
  );
}
