// The transport to a site's worker. While that loads, stored replies stand in for the unchanged scenario.

import type { ScenarioInfo, Update } from "../data/protocol";
import type { RequestBody, RouteReply, Routes, Transport } from "../data/transport";
import type { Content } from "./protocol";
import type { Simulator } from "./simulator";

// `onLive` is called when the worker's own result replaces the stored one.
export function workerTransport(
  simulator: Simulator,
  opening: ScenarioInfo,
  stored: Content["replies"],
  onLive: () => void,
): Transport {
  const unchanged = JSON.stringify({ variant: opening.baseline, set: {}, acts: [] });
  const storedFor = (body: RequestBody) =>
    !body.file && JSON.stringify(body.state) === unchanged ? stored : undefined;
  function storedReply(route: keyof Routes, body: RequestBody) {
    if (route === "draw") return !body.file && stored?.draw;
    const { structure, events } = storedFor(body) ?? {};
    if (route === "structure") return structure;
    return (
      route === "events" && events && !body.view && events.from_s <= body.at_s! && body.at_s! < events.until_s && events
    );
  }
  return {
    async request<R extends keyof Routes>(route: R, body?: RequestBody) {
      if (!body) return opening as Awaited<RouteReply<R>>;
      return (storedReply(route, body) || simulator.request(route, body)) as RouteReply<R>;
    },

    async *ask(body, signal) {
      const shown = storedFor(body)?.ask;
      if (shown) yield shown;
      for await (const update of simulator.stream<Update>("ask", body, signal)) {
        if (stored && shown && (update.busy || update.growing)) continue;
        if (stored) onLive();
        stored = undefined;
        yield update;
      }
    },

    subscribe(listener) {
      simulator.onNewControls = () => listener("knobs");
    },
  };
}
