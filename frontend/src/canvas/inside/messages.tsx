// The messages of the event log at the clock's time. A dot is where its message is; the arrow stays a moment longer.

import { useMemo } from "react";
import { firstAbove, groupBy } from "../../common/lists";
import type { EventLog, LogEvent } from "../../data/event-log";
import type { Page } from "../../state/page";
import { arrowhead, cross, pathOf, pointAlong } from "../board/geometry";
import { fenceLabels, isActiveAt } from "../board/network";
import type { Scene } from "../board/scene";
import { usePage } from "../hooks";
import { LABEL, placeLabels } from "./labels";
import { transitOf } from "./transit";

const LINGER_S = 0.5; // of wall-clock time
const MAX_LINGERING = 10;
const MAX_IN_FLIGHT = 300;
const LONG_WAIT = { transits: 10, least_s: 0.1 };
const COLOURS = 4;

/** Return for how many simulated seconds an event stays highlighted. A step shows only the present. */
export const lingerOf = ({ clock, inside }: Page) => (inside.stepped ? 0 : LINGER_S * clock.speed);

export const topicClass = (log: EventLog, topic: string) =>
  topic === "requests"
    ? "topic-requests"
    : `topic-${log.topics.filter((one) => one !== "requests").indexOf(topic) % COLOURS}`;

export const messageClass = (log: EventLog, { topic, text }: LogEvent) =>
  `${topicClass(log, topic)} ${log.tones.get(text) === "failed" || log.isWrong(text) ? "is-failure" : ""}`;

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
  const faults = page.last?.network_faults;
  const fences = useMemo(
    () => (faults ?? []).map((fault) => ({ fault, labels: fenceLabels(fault, scene) })),
    [faults, scene],
  );
  const curveOf = ({ place, to }: LogEvent) => {
    const [from, target] = [scene.boxOf(place), scene.boxOf(to ?? "")];
    return from && target && scene.curve(from, target);
  };
  const transit = (event: LogEvent) => transitOf(page, log, event);
  const classOf = (event: LogEvent) =>
    [
      event.kind === "message" ? messageClass(log, event) : `remark ${log.isWrong(event.text) ? "is-failure" : ""}`,
      event.kind === "message" && event.end_s === null ? "lost" : "",
      transit(event).isBlocked ? "blocked" : "",
      event === stepped ? "current" : log.endOf(event) <= time_s && event.to ? "arrived" : "",
    ].join(" ");
  const events = visibleEvents(page, log);
  const arrows = [...groupBy(events, curveOf)].flatMap(([points, all]) =>
    points ? { points, all, event: all.find((one) => one === stepped) ?? all.at(-1)! } : [],
  );
  const rank = (event: LogEvent) =>
    event === stepped ? Infinity : event.index + (log.isWrong(event.text) ? log.events.length : 0);
  const isDown = ({ place, index }: LogEvent) =>
    log.fieldsAt(place, index).some(({ label, value }) => label === "status" && value === "down");
  const remarks = [
    ...groupBy(
      events.filter((event) => !event.to && (event === stepped || !isDown(event))),
      ({ place }) => scene.boxOf(place),
    ),
  ].flatMap(([box, all]) =>
    box ? { box, event: all.reduce((best, one) => (rank(one) > rank(best) ? one : best)) } : [],
  );
  const labels = placeLabels(
    [...arrows, ...remarks]
      .sort((a, b) => rank(b.event) - rank(a.event))
      .map((one) => ({ ...one, text: transit(one.event).text })),
    scene,
    fences.flatMap(({ fault, labels }) => (isActiveAt(fault, time_s) ? labels : [])),
  );
  return (
    <>
      {arrows.map(({ points, all, event }) => (
        <g key={`${event.place} ${event.to}`} className={`message ${classOf(event)}`}>
          <path className="trail" d={pathOf(points)} />
          {event.end_s === null ? (
            <path className="loss" d={cross(pointAlong(points, 0.93), 6)} />
          ) : (
            !transit(event).isBlocked && <path d={arrowhead(points, 12)} />
          )}
          {all.map((one) => {
            const { x, y } = pointAlong(points, transit(one).share);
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
