// The palette, and the gesture that adds one of its items.

import { ICONS } from "../board/shapes";
import { addPart } from "../model/parts";
import { addProxy } from "../model/proxies";
import type { Design } from "../model/tree";
import { addRegion, addZone, type Point } from "../model/zones";
import { draggable } from "./buttons";

export type Item = keyof typeof ICONS;

const HINTS: Partial<Record<Item, string>> = {
  balancer: "A load balancer between the users and what they call",
  cdn: "A cache of responses in each region, in front of what the users call",
  shards: "A database that is split by key",
  machine: "A machine on which services can run",
  region: "A distant location; latencies are estimated",
};
const COLOURS: Partial<Record<Item, Item>> = {
  balancer: "service",
  cdn: "service",
  shards: "database",
  machine: "zone",
  region: "zone",
};

export const isFrame = (item: Item) => item === "zone" || item === "region";
export const isProxy = (item: Item) => item === "balancer" || item === "cdn";

/** Return the new item's id. */
export function addItem(design: Design, item: Exclude<Item, "machine">, position: Point) {
  if (isFrame(item)) return (item === "zone" ? addZone : addRegion)(design, position);
  return isProxy(item) ? addProxy(design, item, position) : addPart(design, item, position);
}

export function Palette({ add }: { add: (item: Item) => void }) {
  return (
    <section className="palette" aria-label="Palette">
      {(Object.keys(ICONS) as Item[]).map((item) => {
        const Icon = ICONS[item];
        return (
          <button
            type="button"
            key={item}
            className={`kind-${COLOURS[item] ?? item}`}
            aria-label={`Add ${item}`}
            title={[HINTS[item], "Drag onto the canvas, or click"].filter(Boolean).join(". ")}
            {...draggable(item)}
            onClick={() => add(item)}
          >
            <span className="icon">
              <Icon />
            </span>
            {item === "cdn" ? "CDN" : item}
          </button>
        );
      })}
    </section>
  );
}
