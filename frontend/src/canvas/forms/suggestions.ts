// Suggests names from the design for the fields that refer to its parts, which the schema cannot know.

import type { Path } from "../../data/protocol";
import { graphOf, operationsOf, type Part } from "../model/graph";
import { at, type Design, names } from "../model/tree";
import { zonesOf } from "../model/zones";

const MAX_INSTANCES = 4; // per part

export function namesFor(design: Design, path: Path): string[] {
  const servers = () => graphOf(design).parts.filter(({ kind }) => kind !== "users");
  const endpoints = (part: Part) => {
    const operations = operationsOf(design, part);
    return operations.length ? operations.map((name) => `${part.name}.${name}`) : [part.name];
  };
  const instances = (part: Part) => {
    const length = Math.min(Number(at(design, ...part.path, "instances")) || 1, MAX_INSTANCES);
    return Array.from({ length }, (_, index) => `${part.name}-${index + 1}`);
  };
  const key = String(path.at(-1));
  if (["call", "scatter", "broadcast", "publish", "to"].includes(key))
    return servers()
      .filter(({ kind }) => kind !== "registry" && (kind === "queue") === (key === "publish"))
      .flatMap(endpoints);
  if (["crash", "restart", "pause", "slow"].includes(key)) return servers().flatMap(instances);
  if (["in", "store", "log", "leader"].includes(key)) return names(design.stores);
  if (key === "nodes" && path.length > 1) return names(design.nodes);
  if (key === "over" && path[0] === "traffic") return names(design.traffic);
  if (key === "purge") return [...names(design.services), "self"];
  return key === "zone" ? zonesOf(design) : [];
}
