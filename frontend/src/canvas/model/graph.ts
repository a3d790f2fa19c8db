// Finds the parts of a design and the connections between them.

import type { Call, Path, Structure } from "../../data/protocol";
import { partsOfColumn } from "../../state/view";
import { REGIONS, regionBadges } from "./regions";
import { at, type Design, entries, isMapping, mappingsIn, names, strings, unusedName } from "./tree";

export type PartKind = "users" | "service" | "database" | "cache" | "queue" | "registry";

export interface Part {
  /** The dotted key, such as `services.web`. */
  id: string;
  name: string;
  kind: PartKind;
  /** What a service is that only passes requests on. */
  role?: "balancer" | "cdn";
  path: Path;
  /** The path of its keys, which for a store lie below the product. */
  settings: Path;
  /** Such as `postgres`, without a version; empty for services and users. */
  product: string;
  zones: string[];
  regions: ReturnType<typeof regionBadges>;
}

export interface Connection {
  id: string;
  from: Part;
  to: Part;
  uses: { kind: "traffic" | "step" | "cache" | "consume" | "other"; path: Path }[];
}

export type Graph = ReturnType<typeof graphOf>;

/** Return the part that a reference such as `db.read` names. */
export const partName = (reference: string) => reference.split(".")[0];

/** Return whether a reference names a part or, like `db-s1.read`, one of its shards. */
export const refersTo = (reference: string, name: string) => partsOfColumn(partName(reference)).includes(name);

type MadeCall = Omit<Call, "name">;

/** `made` are the calls of a run. Only they show which parts the code of a process uses; if empty, that is guessed. */
export function graphOf(design: Design, made?: MadeCall[]) {
  const paths = ["traffic", "services", "stores"].flatMap((section) =>
    names(at(design, section)).map((name) => [section, name]),
  );
  const parts = [...paths, ...(design.registry ? [["registry"]] : [])].map((path) => readPart(design, path));
  return { parts, connections: readConnections(design, parts, made) };
}

function readPart(design: Design, path: string[]): Part {
  const value = at(design, ...path);
  const hasProduct = path[0] === "stores" || path[0] === "registry";
  const version = hasProduct ? (strings(value)[0] ?? names(value)[0] ?? "") : "";
  const [product] = version.split("@");
  const settings = hasProduct ? [...path, version] : path;
  const own = at(design, ...settings);
  const zones = [
    ...strings(at(own, "zone") ?? at(own, "from", "zone")),
    ...REGIONS.filter(({ name }) => name === at(own, "from", "region")).map(({ zone }) => zone),
    ...strings(at(own, "nodes")).flatMap((group) => strings(at(design.nodes, group, "zones"))),
  ];
  const kind = kindOf(path[0], product, own);
  return {
    id: path.join("."),
    name: path[1] ?? product,
    kind,
    role: kind === "service" ? roleOf(own) : undefined,
    path,
    settings,
    product,
    zones: [...new Set(zones)].sort(),
    regions: regionBadges(design, zones, at(own, "from", "region")),
  };
}

function roleOf(service: unknown) {
  const handlers = [at(service, "steps"), ...entries(at(service, "endpoints")).map(([, steps]) => steps)].filter(
    Boolean,
  );
  if (!handlers.length || handlers.some((steps) => !at(steps, 0, "call") || at(steps, 1))) return undefined;
  const policy = at(service, "calls", "default");
  return at(policy, "cache", "local") ? "cdn" : policy ? "balancer" : undefined;
}

function kindOf(section: string, product: string, settings: unknown): PartKind {
  if (section !== "stores") return section === "traffic" ? "users" : section === "services" ? "service" : "registry";
  if (queuesOf(settings).length) return "queue";
  return ["redis", "memcached"].includes(product) ? "cache" : "database";
}

export const queuesOf = (settings: unknown) => names(at(settings, "queues") ?? at(settings, "topics"));

function readConnections(design: Design, parts: Part[], made?: MadeCall[]) {
  const callees = new Map(
    parts
      .filter(({ kind }) => kind !== "users")
      .reverse()
      .map((part) => [part.name, part]),
  );
  const found = new Map<string, Connection>();
  const unobserved: Part[] = [];
  const adderFor = (part: Part) => (kind: Connection["uses"][number]["kind"], reference: unknown, path: Path) => {
    const other =
      typeof reference === "string" &&
      partsOfColumn(partName(reference))
        .map((name) => callees.get(name))
        .find(Boolean);
    if (!other) return;
    const [from, to] = kind === "consume" ? [other, part] : [part, other];
    const id = `${from.id}>${to.id}`;
    found.set(id, { id, from, to, uses: [...(found.get(id)?.uses ?? []), { kind, path }] });
  };
  for (const part of parts) {
    const add = adderFor(part);
    const value = at(design, ...part.path);
    const to = at(value, "to");
    for (const target of isMapping(to) ? names(to) : strings(to)) add("traffic", target, [...part.path, "to", target]);
    for (const [queue] of entries(at(value, "consume"))) add("consume", queue, [...part.path, "consume", queue]);
    add("other", at(value, "origin"), [...part.path, "origin"]);
    for (const [mapping, path] of mappingsIn(value, part.path)) {
      add("step", mapping.call ?? mapping.scatter ?? mapping.broadcast ?? mapping.publish, path);
      if (!refersTo(String(mapping.outbox), part.name)) add("step", mapping.outbox, path);
      add("cache", at(mapping, "cache", "shared", "in"), [...path, "cache"]);
      add("other", mapping.store ?? mapping.log ?? at(mapping, "mirror", "to"), path);
      add("other", at(mapping, "cached", "in"), [...path, "cached"]);
      for (const callee of strings(mapping.calls ?? mapping.stores)) add("other", callee, path);
    }
    if (!at(value, "process")) continue;
    const own = (made ?? []).filter((call) => !call.by_source && partsOfColumn(call.from).includes(part.name));
    const called = own.flatMap((call) => partsOfColumn(call.to));
    const isOfDesign = (call: MadeCall) => partsOfColumn(call.to).some((name) => callees.has(name));
    if (!made?.length || !made.every(isOfDesign)) unobserved.push(part);
    for (const name of called)
      if (!found.has(`${part.id}>${callees.get(name)?.id}`)) add("other", name, [...part.path, "process"]);
  }
  // Until it has run, a process is taken to use the stores that nothing else uses, or else its peers.
  const unused =
    made?.length === 0
      ? parts.filter(
          (part) =>
            part.path[0] === "stores" && ![...found.values()].some(({ from, to }) => from === part || to === part),
        )
      : [];
  for (const part of unobserved)
    for (const { id, name } of unused.length ? unused : [part])
      if (!found.has(`${part.id}>${id}`)) adderFor(part)("other", name, [...part.path, "process"]);
  return [...found.values()];
}

/** Return the services that the scenario's registry lists. Without a `structure`, only their own keys tell. */
export function listedServices(design: Design, { parts }: Graph, structure?: Structure) {
  const registry = parts.find(({ kind }) => kind === "registry")?.name ?? "";
  const listed = strings(at(structure?.listed, registry)).flatMap(partsOfColumn);
  const isListed = ({ name, path }: Part) =>
    listed.length ? listed.includes(name) : (at(design, ...path, "registry") ?? registry) === registry;
  return parts.filter((part) => part.kind === "service" && isListed(part));
}

export const unconnected = ({ parts, connections }: Graph) =>
  parts.filter((part) => part.kind !== "registry" && !connections.some(({ from, to }) => from === part || to === part));

/** Return a name that no variant uses. */
export function unusedPartName(design: Design, stem: string) {
  const layers = [design, ...entries(design.variants).map(([, patch]) => patch)];
  const sections = ["traffic", "services", "stores", "nodes"];
  return unusedName(
    stem,
    layers.flatMap((layer) => sections.flatMap((section) => names(at(layer, section)))),
  );
}

/** Return a service's named endpoints, with its health check and relays last. */
export function endpointsOf(design: Design, service: Part) {
  const all = names(at(design, ...service.path, "endpoints"));
  const isInternal = (name: string) =>
    name === "health" || Boolean(at(design, ...service.path, "endpoints", name, 0, "relay"));
  return all.sort((a, b) => Number(isInternal(a)) - Number(isInternal(b)));
}

const OPERATIONS = {
  redis: ["get", "set"],
  memcached: ["get", "set"],
  etcd: ["get", "put"],
  postgres: ["read", "write", "read_stale"],
  cassandra: ["read", "write"],
};

/** Return what may follow a part's name in a call. A new call uses the first. */
export const operationsOf = (design: Design, part: Part) => [
  ...queuesOf(at(design, ...part.settings)),
  ...strings(at(OPERATIONS, part.product)),
  ...endpointsOf(design, part),
];

/** Return a part in the form of `Page.part`. */
export const asSelected = (part?: Part) => (part ? { name: part.name, isSource: part.kind === "users" } : null);
