// The values that a service or a traffic class has from its profile.

import type { Path } from "../../data/protocol";
import { builtInProfiles } from "../../editor/schema";
import { at, type Design, isMapping } from "./tree";

/** Return the `service` or `client` keys of the profile of the part at `path`, and of those that it builds on. */
export function profileKeys(design: Design, path: Path, section: "service" | "client") {
  const layers: Record<string, unknown>[] = [];
  const seen = new Set<string>();
  let name = at(design, ...path, "profile");
  while (typeof name === "string" && !seen.has(name)) {
    seen.add(name);
    const profile = at(builtInProfiles(), name) ?? at(design, "profiles", name);
    const keys = at(profile, section);
    if (isMapping(keys)) layers.unshift(keys);
    name = at(profile, "service", "profile");
  }
  return Object.fromEntries(layers.flatMap(Object.entries).filter(([, value]) => value !== null));
}
