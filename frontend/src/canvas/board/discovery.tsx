// The dotted arrows of service discovery: from services to the registry that lists them, and from there to their callers.

import { ViewportPortal } from "@xyflow/react";
import { textWidth } from "../../common/text";
import type { Part } from "../model/graph";
import type { Frame } from "../model/zones";
import type { FoldedGraph } from "./folding";
import { arrowhead, centreOf, curveBetween, moved, overlap, pathOf, pointAlong } from "./geometry";

const MAX_ARROWS = 3; // of each kind; beyond that, the nearest part stands for all
const LABEL = { font: 11.5, height: 16, shares: [0.5, 0.35, 0.65, 0.2, 0.8] };

export type DiscoveryLink = ReturnType<typeof discoveryLinks>[number];

/** A link gets a label only where it covers nothing that is `occupied`. */
export function discoveryLinks(
  { parts, connections, standIns }: FoldedGraph,
  listed: Part[],
  cards: Map<string, Frame>,
  occupied: Frame[],
) {
  const registry = cards.get("registry");
  if (!registry) return [];
  const taken = [...occupied];
  const distance = ({ id }: Part) => {
    const [a, b] = [registry, cards.get(id)!].map(centreOf);
    return Math.hypot(a.x - b.x, a.y - b.y);
  };
  const few = (all: Part[]) =>
    all.length > MAX_ARROWS ? all.toSorted((a, b) => distance(a) - distance(b)).slice(0, 1) : all;

  function link(from: string, to: string, text: string) {
    const points = curveBetween(cards.get(from)!, cards.get(to)!, [...cards.values()]);
    const [width, height] = [textWidth(text, LABEL.font), LABEL.height];
    const label = LABEL.shares
      .map((share) => moved({ x: -width / 2, y: -height / 2, width, height }, pointAlong(points, share)))
      .find((frame) => !taken.some((other) => overlap(frame, other)));
    if (label) taken.push(label);
    return { id: `${from}>${to}`, points, text, label };
  }

  const services = [...new Set(listed.map(({ id }) => standIns.get(id)!))];
  const callers = parts.filter((part) => connections.some(({ from, to }) => from === part && services.includes(to)));
  const isBoth = (part: Part) => callers.includes(part) && services.includes(part);
  return [
    ...few(services.filter((part) => !isBoth(part))).map(({ id }) =>
      link(id, "registry", services.length > MAX_ARROWS ? `${listed.length} listed` : "listed"),
    ),
    ...few(callers).map((part) => link("registry", part.id, isBoth(part) ? "listed; addresses" : "addresses")),
  ];
}

export function DiscoveryArrows({ links }: { links: DiscoveryLink[] }) {
  return (
    <ViewportPortal>
      <div className="overlay beneath">
        <svg className="motion" aria-hidden="true">
          {links.map(({ id, points, text, label }) => (
            <g key={id} className="arrow discovery kind-registry" data-link={id}>
              <path className="line" d={pathOf(points)} />
              <path className="arrowhead" d={arrowhead(points)} />
              {label && (
                <text className="policy" {...moved(centreOf(label), { x: 0, y: 4 })}>
                  {text}
                </text>
              )}
            </g>
          ))}
        </svg>
      </div>
    </ViewportPortal>
  );
}
