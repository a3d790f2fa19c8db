// The gestures that connect and disconnect parts. Like all gestures, they change a copy of the design in place.

import type { Path } from "../../data/protocol";
import type { CallPolicyForm, Step } from "../../generated/scenario";
import {
  type Connection,
  endpointsOf,
  graphOf,
  operationsOf,
  type Part,
  refersTo,
  unconnected,
  unusedPartName,
} from "./graph";
import {
  at,
  type Design,
  entries,
  equal,
  isMapping,
  LAYOUT,
  mappingsIn,
  names,
  put,
  Refusal,
  remove,
  strings,
} from "./tree";
import { COLUMN, storedPosition } from "./zones";

/** Return why two parts cannot be connected, or "". */
export function obstacle(from: Part, to: Part) {
  if (from.id === to.id) return "Connect two different parts.";
  if (to.kind === "users") return "Users only send requests. Drag from the users to a service.";
  if (from.kind === "registry" || to.kind === "registry") return "All services use the registry; it needs no arrows.";
  if (from.kind === "database") return "A database calls nothing. Drag from a service to the database.";
  if (from.kind === "cache")
    return ["database", "service"].includes(to.kind) ? "" : "A cache fronts a database or a service.";
  return from.kind === "service" || to.kind === "service" ? "" : `Connect ${from.name} to a service.`;
}

export function connect(design: Design, from: Part, to: Part) {
  if (obstacle(from, to)) throw new Refusal(obstacle(from, to));
  const { connections } = graphOf(design);
  if (connections.some(({ id }) => id === `${from.id}>${to.id}`)) return;
  if (from.kind === "users") addTarget(design, from, reference(design, to));
  else if (from.kind === "queue") put(design, [...to.path, "consume", reference(design, from)], {});
  else if (from.kind === "service") connectService(design, from, to);
  else {
    const callersOf = (part: Part) => connections.filter((one) => one.to.id === part.id && one.from.kind === "service");
    const callers = callersOf(from).length ? callersOf(from) : callersOf(to);
    if (!callers.length) throw new Refusal(`Connect a service to ${from.name} first.`);
    for (const caller of callers) cacheAside(design, caller.from, from, to);
  }
}

const outgoing = (design: Design, part: Part) => graphOf(design).connections.filter(({ from }) => from.id === part.id);

/** Return what a new call names: `api`, `api.search`, `db.read` or `queue.jobs`. */
function reference(design: Design, part: Part) {
  const [endpoint] = operationsOf(design, part);
  return endpoint ? `${part.name}.${endpoint}` : part.name;
}

// A service with both a cache and a database reads through the cache, whichever was connected first.
function connectService(design: Design, service: Part, callee: Part) {
  const others = outgoing(design, service);
  const database = others.find((one) => one.to.kind === "database" && readsOf(design, one).length)?.to;
  const cache = others.find((one) => one.to.kind === "cache" && isLookup(design, one))?.to;
  const isCached = others.some(({ uses }) => uses.some(({ kind }) => kind === "cache"));
  if (callee.kind === "cache" && database && !isCached) cacheAside(design, service, callee, database);
  else if (callee.kind === "database" && cache) cacheAside(design, service, cache, callee);
  else addCall(design, service, callee);
  if (callee.kind === "queue" && !outgoing(design, callee).length) addConsumer(design, callee);
}

// A queue with messages needs a consumer: a service that is not connected yet, or else a new one.
function addConsumer(design: Design, queue: Part) {
  const idle = unconnected(graphOf(design)).findLast(({ kind }) => kind === "service");
  const name = idle?.name ?? unusedPartName(design, "worker");
  const position = storedPosition(design, queue.id);
  if (!idle) put(design, ["services", name], { instances: 1, cpu: "exponential(5ms)" });
  if (!idle && position) put(design, [LAYOUT, `services.${name}`], [position.x + COLUMN, position.y]);
  put(design, ["services", name, "consume", reference(design, queue)], {});
}

const readsOf = (design: Design, { uses }: Connection) =>
  uses.flatMap(({ path }) => strings(at(design, ...path, "call"))).filter((call) => !/\.(write|put|set)$/.test(call));

const isLookup = (design: Design, { uses, to }: Connection) =>
  uses.length === 1 && equal(at(design, ...uses[0].path), { call: `${to.name}.get` });

function cacheAside(design: Design, service: Part, cache: Part, origin: Part) {
  const find = (part: Part) => outgoing(design, service).find(({ to }) => to.id === part.id);
  if (!find(origin)) addCall(design, service, origin);
  const lookup = find(cache);
  if (lookup && isLookup(design, lookup)) removeStep(design, lookup.uses[0].path);
  const policy: CallPolicyForm["cache"] = { shared: { in: cache.name, ttl: "1min" } };
  for (const read of readsOf(design, find(origin)!)) put(design, [...service.path, "calls", read, "cache"], policy);
  requireKeys(design);
}

export function requireKeys(design: Design) {
  for (const users of Object.values(design.traffic ?? {}))
    if (!users.tenants && !users.workload) users.key ??= "zipf(1000)";
}

export function addCall(design: Design, service: Part, callee: Part, endpoint = endpointsOf(design, service)[0]) {
  const target = reference(design, callee);
  stepsOf(design, service, endpoint).push(callee.kind === "queue" ? { publish: target } : { call: target });
  if (callee.kind === "cache" || at(design, ...callee.settings, "shards")) requireKeys(design);
}

// The short form `cpu: 5ms` becomes a list of steps.
export function stepsOf(design: Design, service: Part, endpoint?: string): Step[] {
  const handler = at(design, ...service.path, ...(endpoint ? ["endpoints", endpoint] : []));
  if (Array.isArray(handler)) return handler;
  if (!isMapping(handler) || handler.behaviour) throw new Refusal(`A plugin defines the calls of ${service.name}.`);
  if (!handler.steps) {
    const keys = ["cpu", "io", "fail"].filter((key) => key in handler);
    handler.steps = keys.map((key) => ({ [key]: handler[key] }));
    for (const key of keys) delete handler[key];
  }
  return handler.steps as Step[];
}

// Percentages become plain weights, which need not add up to 100.
export function weights(design: Design, users: Part): [string, number][] {
  const to = at(design, ...users.path, "to");
  return isMapping(to)
    ? entries(to).map(([name, weight]) => [name, parseFloat(String(weight))])
    : strings(to).map((name) => [name, 1]);
}

export function setTargets(design: Design, users: Part, targets: [string, number][]) {
  put(design, [...users.path, "to"], targets.length > 1 ? Object.fromEntries(targets) : targets[0][0]);
}

function addTarget(design: Design, users: Part, target: string) {
  const old = weights(design, users);
  const mean = old.reduce((sum, [, weight]) => sum + weight, 0) / old.length;
  setTargets(design, users, [...old, [target, Number(mean.toPrecision(2)) || 1]]);
}

/** Users that would be left without a target call `substitute` instead. */
export function disconnect(design: Design, { id, from, to }: Connection, substitute?: Part) {
  const uses = graphOf(design).connections.find((one) => one.id === id)?.uses ?? [];
  if (uses.some(({ kind }) => kind === "traffic")) {
    const rest = weights(design, from).filter(([target]) => !refersTo(target, to.name));
    if (!rest.length && substitute) rest.push([reference(design, substitute), 1]);
    if (!rest.length) throw new Refusal(`${from.name} must call a service. Connect another one first.`);
    setTargets(design, from, rest);
  }
  for (const { kind, path } of uses.toReversed()) {
    if (kind === "other")
      throw new Refusal(`${path.join(".")} uses ${to.name}. Change it in the settings of ${from.name}.`);
    if (kind === "step") removeStep(design, path);
    else if (kind !== "traffic") remove(design, path, 2);
  }
  dropUnusedPolicies(design, from, to);
}

// The policy of a call may be all that connects its cache, whose own policy is then unused too.
function dropUnusedPolicies(design: Design, caller: Part, callee: Part) {
  const path = [...caller.path, "calls"];
  const drop = (name: string) => {
    for (const key of names(at(design, ...path))) if (refersTo(key, name)) remove(design, [...path, key], 2);
  };
  const caches = mappingsIn(at(design, ...path), []).flatMap(([mapping]) => strings(mapping.in));
  drop(callee.name);
  for (const cache of caches) if (!outgoing(design, caller).some(({ to }) => to.name === cache)) drop(cache);
}

// A `parallel`, `repeat` or `choose` step goes with its last branch.
function removeStep(design: Design, path: Path) {
  put(design, path, undefined);
  const list = path.slice(0, -1);
  const outer = list.findLastIndex((key) => typeof key === "number");
  const options = list.at(-3) === "choose" && at(design, ...list.slice(0, -2));
  const needsSteps = outer === list.length - 1 || ["parallel", "repeat"].includes(String(list[outer + 1]));
  if (Array.isArray(options) && options.every(({ steps }) => !steps?.length)) removeStep(design, list.slice(0, -3));
  else if (needsSteps && equal(at(design, ...list), [])) removeStep(design, list.slice(0, outer + 1));
}
