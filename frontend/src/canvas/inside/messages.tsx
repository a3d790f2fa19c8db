// The messages of the event log at the clock's time. A dot is where its message is; the arrow stays a moment longer.

import { firstAbove, groupBy } from "../../common/lists";
import { textWidth, wrap } from "../../common/text";
import type { EventLog, LogEvent } from "../../data/event-log";
import type { Page } from "../../state/page";
import { arrowhead, cross, keptWithin, moved, overlap, pathOf, pointAlong } from "../board/geometry";
import { isActiveAt } from "../board/network";
import type { Scene } from "../board/scene";
import { usePage } from "../hooks";
import type { Frame, Point } from "../model/zones";

const LINGER_S = 0.5; // of wall-clock time
const MAX_LINGERING = 10;
const MAX_IN_FLIGHT = 300;
const MAX_LABELS = 10;
const LABEL = { font: 13.5, line: 17, width: 170, lines: 3 };
const SHARES = [0.5, 0.35, 0.65, 0.2, 0.8];
const SIDES = [1, -1, 0]; // beside the arrow if possible, so that its dots stay visible
const LONG_WAIT = { transits: 10, least_s: 0.1 };
const COLOURS = 4;

/** Return for how many simulated seconds an event stays highlighted. A step shows only the present. */
export const lingerOf = ({ clock, inside }: Page) => (inside.stepped ? 0 : LINGER_S * clock.speed);

export const topicClass = (log: EventLog, topic: string) =>
  topic === "requests"
    ? "topic-requests"
    : `topic-${log.topics.filter((one) => one !== "requests").indexOf(topic) % COLOURS}`;

export const messageClass = (log: EventLog, { topic, text }: LogEvent) =>
  `${topicClass(log, topic)} ${log.tones.get(text) === "failed" ? "is-failure" : ""}`;

function visibleEvents(page: Page, log: EventLog) {
  const [{ steps, cursor }, { time_s }, linger_s] = [page.inside, page.clock, lingerOf(page)];
  const first = firstAbove(steps, (event) => event.time_s, time_s - log.transit_s.longest - linger_s - 1e-9);
  const recent = steps
    .slice(
      first,
      firstAbove(steps, ({ index }) => index, cursor),
    )
    .filter((event) => event.kind !== "fault" && !event.state && log.endOf(event) >= time_s - linger_s);
  const arrived = recent.filter((event) => log.endOf(event) <= time_s).slice(-MAX_LINGERING);
  return [...arrived, ...recent.filter((event) => log.endOf(event) > time_s).slice(-MAX_IN_FLIGHT)];
}

/** Bands from callers to the servers that keep them waiting for longer than a few round trips. */
export function Waits({ page, scene, log }: { page: Page; scene: Scene; log: EventLog }) {
  const time_s = usePage(page, () => page.clock.time_s);
  const since_s = time_s - Math.max(LONG_WAIT.transits * log.transit_s.median, LONG_WAIT.least_s);
  return [...scene.tiles.values()].flatMap((tile) => {
    const calls =
      log
        .waitsAt(tile.name, time_s)
        .get("call")
        ?.filter((call) => call.time_s < since_s) ?? [];
    return [...groupBy(calls, ({ to }) => scene.boxOf(to ?? ""))].map(
      ([server, { length }]) =>
        server && (
          <path
            key={`${tile.name} ${server.x} ${server.y}`}
            className="long-wait"
            d={pathOf(scene.curve(tile, server))}
            strokeWidth={Math.min(4 + 2 * length, 14)}
          />
        ),
    );
  });
}

export function Messages({ page, scene, log }: { page: Page; scene: Scene; log: EventLog }) {
  const time_s = usePage(page, () => page.clock.time_s);
  const stepped = usePage(page, () => page.inside.stepped);
  usePage(page, () => page.inside.steps);
  const curveOf = ({ place, to }: LogEvent) => {
    const [from, target] = [scene.boxOf(place), scene.boxOf(to ?? "")];
    return from && target && scene.curve(from, target);
  };
  const classOf = (event: LogEvent) =>
    [
      event.kind === "message" ? messageClass(log, event) : "remark",
      event.kind === "message" && event.end_s === null ? "lost" : "",
      event === stepped ? "current" : log.endOf(event) <= time_s && event.to ? "arrived" : "",
    ].join(" ");
  // A message that is retransmitted until a partition heals stays on its own side.
  const cuts = (page.last?.network_faults ?? []).flatMap((fault) =>
    fault.condition === "cut" && isActiveAt(fault, time_s) ? fault.directions : [],
  );
  const reach = ({ place, to }: LogEvent) =>
    cuts.some(([senders, receivers]) => senders.includes(place) && receivers.includes(to!)) ? 0.36 : 1;
  const events = visibleEvents(page, log);
  const arrows = [...groupBy(events, curveOf)].flatMap(([points, all]) =>
    points ? { points, all, event: all.find((one) => one === stepped) ?? all.at(-1)! } : [],
  );
  const remarks = [
    ...groupBy(
      events.filter(({ to }) => !to),
      ({ place }) => scene.boxOf(place),
    ),
  ].flatMap(([box, all]) =>
    box
      ? {
          event: all.at(-1)!,
          points: [0.5 * box.width, box.width].map((x) => moved<Point>(box, { x, y: box.height + 12 })),
        }
      : [],
  );
  const rank = ({ event }: { event: LogEvent }) => (event === stepped ? Infinity : event.index);
  const taken: Frame[] = [];
  const labels = [...arrows, ...remarks]
    .sort((a, b) => rank(b) - rank(a))
    .slice(0, MAX_LABELS)
    .flatMap(({ event, points }) => placeLabel(event, points, scene, taken) ?? []);
  return (
    <>
      {arrows.map(({ points, all, event }) => (
        <g key={`${event.place} ${event.to}`} className={`message ${classOf(event)}`}>
          <path className="trail" d={pathOf(points)} />
          {event.end_s === null ? (
            <path className="loss" d={cross(pointAlong(points, 0.93), 6)} />
          ) : (
            <path d={arrowhead(points, 12)} />
          )}
          {all.map((one) => {
            const { x, y } = pointAlong(
              points,
              Math.min((time_s - one.time_s) / (log.endOf(one) - one.time_s) || 0, reach(one)),
            );
            return (
              log.endOf(one) > time_s && (
                <circle key={one.index} className={classOf(one)} data-event={one.index} cx={x} cy={y} r={6.5} />
              )
            );
          })}
        </g>
      ))}
      {labels.map(({ event, lines, frame }) => (
        <g key={event.index} className={`message-label ${classOf(event)}`}>
          <rect {...frame} rx={7} />
          {[...lines.entries()].map(([row, line]) => (
            <text key={row} x={frame.x + frame.width / 2} y={frame.y + 15 + LABEL.line * row}>
              {line}
            </text>
          ))}
        </g>
      ))}
    </>
  );
}

/** Wrap a message's text. A long one is reduced to its beginning; a step shows all of it below the picture. */
export function labelLines(text: string, width: number, font: number, most: number) {
  const lines = wrap(text.slice(0, 400), width, font);
  return lines.length <= most ? lines : [`${wrap(text.slice(0, 80), width - 1.4 * font, font)[0]} …`];
}

// Labels never cover each other, and cover as little of the tiles as they can.
function placeLabel(event: LogEvent, points: Point[], { obstacles, bounds }: Scene, taken: Frame[]) {
  const words = event.text.split(" ", 20).map((word) => textWidth(word, LABEL.font));
  const frames = [LABEL.width, Math.min(Math.max(0.55 * LABEL.width, ...words), LABEL.width)].flatMap((room) => {
    const lines = labelLines(event.text, room, LABEL.font, LABEL.lines);
    const [width, height] = [
      Math.max(...lines.map((line) => textWidth(line, LABEL.font))) + 12,
      LABEL.line * lines.length + 4,
    ];
    const angle = Math.atan2(points.at(-1)!.y - points[0].y, points.at(-1)!.x - points[0].x);
    const normal = { x: Math.sin(angle), y: -Math.cos(angle) };
    const distance = event.to ? (Math.abs(normal.x) * width + Math.abs(normal.y) * height) / 2 + 4 : 0;
    return SIDES.flatMap((side) => {
      const frame = {
        x: side * distance * normal.x - width / 2,
        y: side * distance * normal.y - height / 2,
        width,
        height,
      };
      return SHARES.map((share) => ({ lines, frame: keptWithin(moved(frame, pointAlong(points, share)), bounds) }));
    });
  });
  for (const tolerance of [0, 0.12, ...(taken.length ? [] : [2])]) {
    const found = frames.find(
      ({ frame }) =>
        !taken.some((other) => overlap(frame, other)) &&
        obstacles.reduce((sum, other) => sum + overlap(frame, other), 0) <= tolerance * frame.width * frame.height,
    );
    if (!found) continue;
    taken.push(found.frame);
    return { event, ...found };
  }
  return null;
}
