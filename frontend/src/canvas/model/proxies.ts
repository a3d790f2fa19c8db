// The gestures that put a load balancer or a CDN between the users and what they call.

import { requireKeys, setTargets, weights } from "./connections";
import { graphOf, unusedPartName } from "./graph";
import { addPart, movePart } from "./parts";
import { drawnRegions, REGIONS } from "./regions";
import { at, type Design, put, unusedName } from "./tree";
import { COLUMN, type Point, setZones } from "./zones";

const POLICIES = {
  balancer: { balance: "round_robin" },
  cdn: { cache: { local: { entries: 10000, ttl: "1min" } } },
};

/** Add a proxy and return its id. It has an endpoint for each target of the users. */
export function addProxy(design: Design, role: keyof typeof POLICIES, position?: Point) {
  const beside = (columns: number) => position && { x: position.x + columns * COLUMN, y: position.y };
  if (!design.traffic) addPart(design, "users", beside(-1));
  if (!design.services && !graphOf(design).connections.length) addPart(design, "service", beside(1));
  const name = unusedPartName(design, role);
  const users = graphOf(design).parts.filter(
    ({ kind, path }) => kind === "users" && !["long_lived", "over", "workload"].some((key) => at(design, ...path, key)),
  );
  const endpoints = new Map<string, string>(); // by target
  for (const [target] of users.flatMap((part) => weights(design, part)))
    if (!endpoints.has(target)) endpoints.set(target, unusedName(target.split(".").at(-1)!, [...endpoints.values()]));
  const handlers = [...endpoints].map(([call, endpoint]) => [endpoint, [{ call }]] as const);
  const isSingle = handlers.length === 1;
  put(design, ["services", name], {
    instances: 1,
    forwards_sizes: true,
    ...(isSingle ? { steps: handlers[0][1] } : { endpoints: Object.fromEntries(handlers) }),
    calls: { default: structuredClone(POLICIES[role]) },
  });
  const through = (target: string) => (isSingle ? name : `${name}.${endpoints.get(target)}`);
  for (const part of users)
    setTargets(
      design,
      part,
      weights(design, part).map(([target, weight]) => [through(target), weight]),
    );

  const added = () => graphOf(design).parts.find(({ id }) => id === `services.${name}`)!;
  if (position) movePart(design, added(), position);
  if (role === "cdn") {
    requireKeys(design);
    const zones = [...new Set([REGIONS[0], ...drawnRegions(design)])].map(({ zone }) => zone);
    put(design, ["services", name, "instances"], zones.length);
    if (zones.length > 1) setZones(design, added(), zones);
  }
  return added().id;
}
