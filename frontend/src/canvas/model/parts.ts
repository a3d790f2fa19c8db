// The gestures that add, move and delete parts, and duplicate a variant.

import type { Scenario, ServiceForm, Store, TrafficForm } from "../../generated/scenario";
import { connect, disconnect } from "./connections";
import { removeFaultsOf } from "./faults";
import { graphOf, type Part, unusedPartName } from "./graph";
import { at, type Design, LAYOUT, names, put, Refusal, remove } from "./tree";
import { type Point, releaseHosts, setZones, storedPosition, zoneAt } from "./zones";

const TEMPLATES = {
  users: ["traffic", "users", { arrivals: "poisson(100/s)", timeout: "1s" } satisfies Partial<TrafficForm>],
  service: ["services", "web", { instances: 1, cpu: "exponential(5ms)" } satisfies ServiceForm],
  database: ["stores", "db", { postgres: { read_cpu: "2ms", write_cpu: "4ms" } } satisfies Store],
  shards: [
    "stores",
    "db",
    { postgres: { shards: { count: 4, by: "directory" }, read_cpu: "2ms", write_cpu: "4ms" } } satisfies Store,
  ],
  cache: ["stores", "cache", { redis: { memory: "1GB", evict: "allkeys-lru" } } satisfies Store],
  queue: ["stores", "queue", { rabbitmq: { queues: { jobs: {} } } } satisfies Store],
  registry: ["registry", "", "etcd" satisfies Scenario["registry"]],
} as const;

/** Add a part and return its id. Users without a target are connected to the first service. */
export function addPart(design: Design, kind: keyof typeof TEMPLATES, position?: Point) {
  const [section, stem, template] = TEMPLATES[kind];
  if (kind === "registry" && design.registry)
    throw new Refusal("A system has one registry. Select it to change its kind.");
  const isBackend = kind === "service" && names(design.services).length;
  const path = stem ? [section, unusedPartName(design, isBackend ? "api" : stem)] : [section];
  const key = Object.values(design.traffic ?? {})[0]?.key;
  put(design, path, structuredClone(template));
  if (kind === "users") put(design, [...path, "key"], key);

  const { parts, connections } = graphOf(design);
  const entry =
    connections.find(({ from }) => from.kind === "users")?.to ?? parts.find((part) => part.kind === "service");
  for (const part of parts)
    if (entry && part.kind === "users" && !at(design, ...part.path, "to")) connect(design, part, entry);
  const added = parts.find(({ id }) => id === path.join("."))!;
  if (position) movePart(design, added, position);
  return added.id;
}

/** Only crossing the frame of a zone changes where the part runs. `old` is where its card was shown. */
export function movePart(design: Design, part: Part, position: Point, old = storedPosition(design, part.id)) {
  const [left, entered] = [old && zoneAt(design, old), zoneAt(design, position)];
  put(design, [LAYOUT, part.id], [Math.round(position.x), Math.round(position.y)]);
  if (left === entered || part.zones.includes(entered ?? "")) return;
  // A part in several zones has one card, which stands for its servers in the zone of that frame.
  const others = part.zones.length > 1 ? part.zones.filter((zone) => zone !== left) : [];
  if (entered) setZones(design, part, [...others, entered]);
  else if (part.zones.join() === left) setZones(design, part, []);
}

export function deletePart(design: Design, part: Part) {
  const { parts, connections } = graphOf(design);
  if (part.kind === "users" && names(design.traffic).length === 1 && design.services)
    throw new Refusal("A system needs users. Add others first, or start a new drawing.");
  const callees = connections.filter(({ from }) => from.id === part.id).map(({ to }) => to);
  const substitute = [...callees, ...parts].find(({ kind, id }) => kind === "service" && id !== part.id);
  for (const connection of connections) {
    const { from, to } = connection;
    if (from === to) continue; // it goes with the part
    if (to.id === part.id || (from.id === part.id && from.kind === "queue")) disconnect(design, connection, substitute);
  }
  removeFaultsOf(design, part);
  remove(design, part.path);
  releaseHosts(design, part);
  if (names(design.variants).length < 2) remove(design, [LAYOUT, part.id]);
}

export function duplicateVariant(design: Design, variant: string, name: string) {
  const patch = at(design.variants, variant) ?? {};
  put(design, ["variants", variant], patch);
  put(design, ["variants", name], structuredClone(patch));
}
