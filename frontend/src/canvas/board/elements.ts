// Turns a design into the nodes and edges of React Flow.

import { controlTarget } from "../../panels/control-target";
import { shownText } from "../forms/wording";
import type { Instance } from "../inside/instances";
import { type Connection, type Graph, type Part, refersTo } from "../model/graph";
import { at, type Design, differences, entries, inline, names } from "../model/tree";
import type { FoldedGraph } from "./folding";
import type { Scene } from "./scene";
import type { CallEdge, PartNode } from "./shapes";

const PRODUCTS = {
  postgres: "PostgreSQL",
  redis: "Redis",
  kafka: "Kafka",
  rabbitmq: "RabbitMQ",
  sqs: "SQS",
  cassandra: "Cassandra",
};

/** `control` is the key of a slider, whose target is highlighted. `other` is the design to compare with. */
export function partNodes(design: Design, graph: FoldedGraph, scene: Scene, control: string, other?: Design) {
  const target = controlTarget(control);
  return graph.parts.map((part): PartNode => {
    const { x, y, width, height, summary, isPartial, block } = scene.cards.get(part.id)!;
    const isChanged = Boolean(other && differences(at(other, ...part.path), at(design, ...part.path)).length);
    const isPointed = !target.isCall && (part.id === target.part || part.path[0] === target.part);
    return {
      id: part.id,
      type: "part",
      position: { x, y },
      width,
      height,
      measured: { width, height },
      ariaLabel: `${part.kind} ${part.name}`,
      className: isPointed ? "pointed-at" : "",
      data: { part, summary, isPartial, isChanged, isOpen: Boolean(block), fold: graph.folds.get(part.id) },
    };
  });
}

export function callEdges(design: Design, graph: Graph, scene: Scene, control: string) {
  const { isCall, part, callee } = controlTarget(control);
  return graph.connections.map((connection): CallEdge => {
    const { id, from, to } = connection;
    const isPointed = isCall && (from.id === part || from.path[0] === part) && (!callee || callee === to.name);
    return {
      id,
      type: "call",
      source: from.id,
      target: to.id,
      ariaLabel: `${from.name} → ${to.name}`,
      className: isPointed ? "pointed-at" : "",
      data: {
        connection,
        note: note(design, connection),
        route: scene.routes.get(id)!,
        isOpen: [from, to].some((end) => scene.cards.get(end.id)!.block),
      },
    };
  });
}

/** The simulated `instances` are counted if there are any, since a slider may have changed their number. */
export function summary(design: Design, part: Part, instances: Instance[], listed: number) {
  const value = at(design, ...part.path);
  if (part.kind === "registry")
    return listed === names(design.services).length
      ? "lists all services"
      : `lists ${listed} service${listed === 1 ? "" : "s"}`;
  const shards = at(design, ...part.settings, "shards", "count") ?? at(design, ...part.settings, "shards");
  if (Number(shards) > 1) return `${shards} shards`;
  if (part.product === part.name) return "store";
  if (part.product) return inline(at(PRODUCTS, part.product) ?? part.product);
  if (at(value, "long_lived")) return "WebSockets";
  if (part.kind === "users") return names(at(value, "arrivals"))[0] ?? shownText(["arrivals"], at(value, "arrivals"));
  const count = inline(instances.filter(({ isSpare }) => !isSpare).length || (at(value, "instances") ?? 1));
  return at(value, "autoscale") ? "autoscaled" : `${count} instance${count === "1" ? "" : "s"}`;
}

// Name the most notable setting of the call's own policy.
function note(design: Design, { from, to, uses }: Connection) {
  if (to.kind === "queue" && uses.some(({ path }) => path.includes("relay"))) return "outbox";
  const caller = at(design, ...from.path);
  const own = entries(at(caller, "calls")).flatMap(([callee, policy]) => (refersTo(callee, to.name) ? [policy] : []));
  const labels = { cache: "cached", breaker: "breaker", hedge: "hedged", retry: "retries" };
  const has = (key: string) =>
    [caller, ...own].some((policy) => (at(policy, key) ?? "none") !== "none" && at(policy, key, "attempts") !== 1);
  return Object.entries(labels).find(([key]) => has(key))?.[1] ?? "";
}
