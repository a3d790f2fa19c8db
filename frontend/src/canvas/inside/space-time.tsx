// The space-time diagram: a lane for each instance, and time downwards. Each event has a row, so that microseconds and
// seconds are equally legible. A message's arrow ends among the events of its arrival time. One that is under
// way at the clock's time ends in a ring, short of its receiver.

import { useEffect, useMemo, useRef } from "react";
import { firstAbove } from "../../common/lists";
import { textWidth, wrap } from "../../common/text";
import { describeEvent, type EventLog, type LogEvent, placeName } from "../../data/event-log";
import type { Page } from "../../state/page";
import { arrowhead, cross, pathOf, pointAlong, type Size } from "../board/geometry";
import { usePage, useSize } from "../hooks";
import { naturalOrder } from "./instances";
import { labelLines } from "./labels";
import { messageClass, topicClass } from "./messages";
import { transitOf } from "./transit";

const [ROW, FONT, TIMES] = [30, 12.5, 58];
const MIN_LANE = 44;
const PAST = 0.65; // the share of the rows above the cursor

export function SpaceTime({ page }: { page: Page }) {
  const { inside } = page;
  const log = usePage(page, () => inside.shownLog);
  const hidden = usePage(page, () => inside.hiddenTopics);
  const absence = usePage(page, () =>
    inside.isLoading ? "Recording the messages …" : inside.problem || "Pause or slow down to see single messages.",
  );
  const [ref, size] = useSize();
  const scrolled = useRef(0);
  useEffect(() => {
    inside.setListed(true);
    return () => inside.setListed(false);
  }, [inside]);

  function scroll(pixels: number) {
    scrolled.current += pixels;
    if (Math.abs(scrolled.current) < ROW) return;
    inside.step(scrolled.current > 0 ? 1 : -1);
    scrolled.current = 0;
  }

  return (
    <section className="side space-time" aria-label="Space-time diagram">
      <div ref={ref} className="rows" onWheel={({ deltaY }) => scroll(deltaY)}>
        {log && size ? <Diagram page={page} log={log} size={size} /> : <p>{absence}</p>}
      </div>
      <div className="topics">
        {log?.topics.map((topic) => (
          <label key={topic} className={topicClass(log, topic)}>
            <input type="checkbox" checked={!hidden.has(topic)} onChange={() => inside.toggleTopic(topic)} />
            {topic}
          </label>
        ))}
        {log && <span className="wait-key">long waits</span>}
      </div>
    </section>
  );
}

// The instances of a closed part share a lane.
const laneOf = ({ inside }: Page, place: string) =>
  place.startsWith("source:") || inside.open.has(inside.partOf(place)) ? place : inside.partOf(place);

const lanesOf = (page: Page, { kind, place, to }: LogEvent) =>
  kind === "fault" ? [] : [place, to ?? place].map((end) => laneOf(page, end));

// If not all lanes fit, those of the events nearest to the cursor are kept.
function chooseLanes(page: Page, all: string[], nearest: LogEvent[], most: number) {
  const lanes =
    all.length <= most ? all : [...new Set(nearest.flatMap((event) => lanesOf(page, event)))].slice(0, most - 1);
  const depth = (lane: string) => page.structure.columns.findIndex(({ name }) => name === page.inside.partOf(lane));
  return [
    ...lanes.toSorted((a, b) => depth(a) - depth(b) || naturalOrder(a, b)),
    ...(all.length > most ? ["others"] : []),
  ];
}

const piecesOf = (lane: string) => placeName(lane).split(/(?<=[-_])/);

function heading(lane: string, width: number) {
  const lines: string[] = [];
  for (const piece of piecesOf(lane)) {
    if (lines.length && textWidth(lines.at(-1) + piece, 12) <= width) lines[lines.length - 1] += piece;
    else lines.push(...wrap(piece, width, 12));
  }
  return lines;
}

function Diagram({ page, log, size: { width, height } }: { page: Page; log: EventLog; size: Size }) {
  const steps = usePage(page, () => page.inside.steps);
  const next = usePage(page, () => firstAbove(steps, ({ index }) => index, page.inside.cursor));
  const now_s = usePage(page, () => page.clock.time_s);
  const hidesFuture = usePage(page, () => page.hidesFuture);
  const all = useMemo(() => [...new Set(steps.flatMap((event) => lanesOf(page, event)))], [page, steps]);
  const nearest = [...steps.slice(Math.max(next - 12, 0), next).reverse(), ...steps.slice(next, next + 6)];
  const least = Math.max(MIN_LANE, ...all.flatMap(piecesOf).map((piece) => textWidth(piece, 12) + 3));
  const decimals = log.until_s >= 1000 ? 1 : log.until_s < 100 && log.transit_s.median < 0.002 ? 4 : 3;
  const lanes = chooseLanes(page, all, nearest, Math.max(Math.floor((width - TIMES) / least), 3));
  const spacing = (width - TIMES) / lanes.length;
  const headings = lanes.map((lane) => heading(lane, spacing - 2));
  const top = 10 + 14 * Math.max(1, ...headings.map((lines) => lines.length));
  const count = Math.max(Math.floor((height - top) / ROW), 1);
  const past = hidesFuture ? Math.max(count - 1, 1) : Math.max(Math.ceil(PAST * count), count - (steps.length - next));
  const first = Math.max(next - past, 0);
  const x = (lane: string) => TIMES + spacing * ((lanes.includes(lane) ? lanes.indexOf(lane) : lanes.length - 1) + 0.5);
  const y = (row: number) => top + ROW * (row - first + 0.72);
  const rows = steps.slice(first, hidesFuture ? next : first + count).map((event, offset) => {
    const [from = (width + TIMES) / 2, to = from] = lanesOf(page, event).map(x);
    const arrival = firstAbove(steps, ({ time_s }) => time_s, (event.end_s ?? 0) - 1e-10) - 0.72;
    const row = first + offset;
    const isPending = row < next && log.endOf(event) > now_s && event.end_s !== null;
    const { isBlocked, text } = transitOf(page, log, event);
    const gap = 0.35 * spacing * Math.sign(to - from);
    const end = isPending ? { x: to - gap, y: y(next - 0.72) } : { x: to, y: y(Math.max(arrival, row)) };
    const points = [{ x: from, y: y(row) }, isBlocked ? { x: from + gap, y: y(row) } : end];
    const kind = event.to
      ? `${messageClass(log, event)} ${event.end_s === null ? "lost" : isBlocked ? "blocked" : ""}`
      : `is-${log.isWrong(event.text) ? "failure" : event.kind}`;
    return { event, text, points, isPending, className: `${kind} ${row >= next ? "future" : ""}` };
  });
  return (
    <svg width={width} height={height} role="img" aria-label="Messages between instances, with time downwards">
      {next > 0 && <rect className="now" y={top + ROW * (next - 1 - first)} width={width} height={ROW} />}
      {lanes.map((lane, index) => (
        <g key={lane} className="lane">
          <path d={`M${x(lane)} ${top}V${height}`} />
          {[...headings[index].entries()].map(([row, line]) => (
            <text key={row} x={x(lane)} y={17 + 14 * row}>
              {line}
            </text>
          ))}
        </g>
      ))}
      {rows.map(({ event, points, isPending, className }) => (
        <g key={event.index} className={`message ${className}`}>
          {event.kind !== "fault" && <circle cx={points[0].x} cy={points[0].y} r={event.to ? 2.5 : 4} />}
          {event.to && <path className="trail" d={pathOf(points)} />}
          {event.to &&
            (event.end_s === null ? (
              <path className="loss" d={cross(pointAlong(points, 1), 4)} />
            ) : isPending ? (
              <circle className="pending" cx={points[1].x} cy={points[1].y} r={3.5} />
            ) : (
              <path d={arrowhead(points, 9)} />
            ))}
        </g>
      ))}
      {rows.map(({ event, text: whole, points: [from, to], className }) => {
        const text = rowText(whole, width - TIMES - 8);
        const half = textWidth(text, FONT) / 2;
        const centre = Math.max(
          TIMES + half,
          Math.min(from.x + Math.sign(to.x - from.x) * (half + 4), width - half - 4),
        );
        return (
          <g
            key={event.index}
            className={`entry ${className}`}
            data-event={event.index}
            onPointerUp={() => page.inside.goTo(event)}
          >
            <title>{describeEvent(event)}</title>
            <rect y={from.y - 0.72 * ROW} width={width} height={ROW} />
            <text className="time" x={TIMES - 6} y={from.y - 2}>
              {event.time_s.toFixed(decimals)}
            </text>
            <text x={centre} y={from.y - 7}>
              {text}
            </text>
          </g>
        );
      })}
    </svg>
  );
}

// A change of many fields shows as many as fit.
function rowText(text: string, width: number) {
  const fields = text.split("; ");
  const candidates = fields.map((_, omitted) => (omitted ? `${fields.slice(0, -omitted).join("; ")}; …` : text));
  return candidates.find((one) => textWidth(one, FONT) <= width) ?? labelLines(text, width, FONT, 1)[0];
}
