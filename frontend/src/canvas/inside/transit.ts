// Where a message is. The log has only its first send time and its arrival, even if a partition held it up in between.

import { type EventLog, type LogEvent, placeOf } from "../../data/event-log";
import type { Page } from "../../state/page";

const LOST_AT = 0.36; // the share of a cut link that a lost message travels

function cutPeriods({ last }: Page, { place, to }: LogEvent) {
  const joins = ([senders, receivers]: string[][]) =>
    senders.some((one) => placeOf(one) === place) && receivers.some((one) => placeOf(one) === to);
  return (last?.network_faults ?? []).flatMap(({ condition, directions, periods }) =>
    condition === "cut" && directions.some(joins) ? periods : [],
  );
}

/** Return the `share` of its way that a message has travelled, and its `text` with the reason if it `isBlocked`. */
export function transitOf(page: Page, log: EventLog, event: LogEvent) {
  const [now_s, end_s] = [page.clock.time_s, log.endOf(event)];
  const cuts = event.time_s <= now_s && now_s < end_s ? cutPeriods(page, event) : [];
  const isCut = cuts.some(([from_s, to_s]) => from_s <= now_s && now_s < to_s);
  const repairs_s = cuts.flatMap(([, to_s]) =>
    event.end_s !== null && event.time_s < to_s && to_s <= end_s ? to_s : [],
  );
  // The retransmission that succeeds is taken to travel for as long as a typical message.
  const sent_s = repairs_s.length ? Math.max(...repairs_s, end_s - log.transit_s.median) : event.time_s;
  const isBlocked = repairs_s.length > 0 && now_s < sent_s;
  const reach = isBlocked ? 0 : isCut && event.end_s === null ? LOST_AT : 1;
  return {
    isBlocked,
    share: Math.max(Math.min((now_s - sent_s) / (end_s - sent_s) || 0, reach), 0),
    text: isBlocked ? `${isCut ? "blocked" : "to be resent"}: ${event.text}` : event.text,
  };
}
