// Gestures that apply a design pattern, which takes several keys at once.

import { stepsOf } from "./connections";
import { type Connection, graphOf, operationsOf, type Part, partName } from "./graph";
import { at, type Design, equal, mappingsIn, names, put, Refusal, remove, strings, unusedName } from "./tree";

/** Turn users into clients that each hold a WebSocket. */
export function holdConnections(design: Design, { path }: Part) {
  put(design, [...path, "arrivals"], { closed: { users: 1000, think: "exponential(10min)" } });
  put(design, [...path, "long_lived"], { backoff: { initial: "1s", max: "30s" } });
}

/** Return the steps of a connection that publish directly, and not from an outbox's relay. */
export const directPublishes = (design: Design, { uses }: Connection) =>
  uses.filter(({ path }) => at(design, ...path, "publish") && !path.includes("relay"));

/** Write the messages to the service's database instead, and add a relay that publishes them. */
export function addOutbox(design: Design, connection: Connection) {
  const service = connection.from;
  const { parts, connections } = graphOf(design);
  const callees = connections.filter(({ from }) => from.id === service.id).map(({ to }) => to);
  const store = [...callees, ...parts].find(({ product }) => product === "postgres")?.name;
  if (!store) throw new Refusal("An outbox is a table in PostgreSQL. Add a database first.");
  const endpoints = [...service.path, "endpoints"];
  const relays = new Map<unknown, string>(); // by queue
  for (const { path } of directPublishes(design, connection)) {
    const publish = at(design, ...path, "publish");
    const relay = relays.get(publish) ?? unusedName("relay", names(at(design, ...endpoints)));
    relays.set(publish, relay);
    put(design, [...endpoints, relay], [{ relay: { store, every: "1s", steps: [{ publish }] } }]);
    const write = { outbox: `${service.name}.${relay}` };
    put(design, path, path.includes("transaction") ? write : { transaction: { store, steps: [write] } });
  }
  const steps = at(design, ...service.path, "steps");
  if (steps) put(design, [...endpoints, "main"], steps);
  put(design, [...service.path, "steps"], undefined);
}

const WRITES = ["write", "put", "set"];

/** Return the step of a connection that reads, writes or chooses between both, with its share of writes in percent. */
export function accessOf(design: Design, { uses, to }: Connection) {
  const operations = operationsOf(design, to);
  const [path, ...others] = uses.map((use) => use.path);
  const [first, second] = uses.map((use) => at(design, ...use.path));
  const calls = (step: unknown) => (names(step).length === 1 ? strings(at(step, "call"))[0] : undefined);
  const call = calls(first);
  if (!to.product || !operations.some((name) => WRITES.includes(name)) || !call) return undefined;
  const write = `${partName(call)}.${operations.find((name) => WRITES.includes(name))}`;
  const read = call === write ? `${partName(call)}.${operations[0]}` : call;
  if (!others.length) return { path, read, write, percent: call === write ? 100 : 0 };
  const choice = path.slice(0, -4);
  const percent = parseFloat(String(at(design, ...choice, "choose", 1, "weight")));
  const isMix =
    others.length === 1 && calls(second) === write && equal(at(design, ...choice), mix(read, write, percent));
  return isMix ? { path: choice, read, write, percent } : undefined;
}

const mix = (read: string, write: string, percent: number) => ({
  choose: [
    { weight: `${Number((100 - percent).toFixed(6))}%`, steps: [{ call: read }] },
    { weight: `${percent}%`, steps: [{ call: write }] },
  ],
});

export function setWriteShare(design: Design, connection: Connection, text: string) {
  const percent = Number(text.replace(/\s*%$/, ""));
  if (!(percent >= 0 && percent <= 100)) throw new Refusal(`Got ${text}; the share of writes must be 0 to 100 %.`);
  const { path, read, write } = accessOf(design, connection)!;
  put(design, path, percent % 100 ? mix(read, write, percent) : { call: percent ? write : read });
  if (percent % 100 === 0) remove(design, [...connection.from.path, "calls", percent ? read : write], 2);
}

const CHARGE = "charge";

export const chargesOf = (design: Design, { path }: Part, endpoint?: string) => {
  const handler = endpoint ? [...path, "endpoints", endpoint] : path;
  return mappingsIn(at(design, ...handler), handler).filter(([step]) => step.effect === CHARGE);
};

/** Let a handler charge the customer, so that dsim counts those who are charged twice; or stop doing so. */
export function toggleCharge(design: Design, service: Part, endpoint?: string) {
  const charges = chargesOf(design, service, endpoint);
  for (const [, path] of charges.toReversed()) put(design, path, undefined);
  if (!charges.length) stepsOf(design, service, endpoint).unshift({ effect: CHARGE });
}

/** A registry's servers are named after its product, so its faults follow when that changes. */
export function retargetRegistryFaults(before: Design, after: Design) {
  const [old, name] = [before, after].map((design) => graphOf(design).parts.find(({ id }) => id === "registry")?.name);
  const renamed = (text: string) => text.replace(new RegExp(`\\b${old}(?=-(host-)?\\d)`, "g"), name!);
  if (old && name && /^[\w-]+$/.test(old + name) && after.failures)
    after.failures = JSON.parse(renamed(JSON.stringify(after.failures)));
}
