// Where everything is drawn: cards, the tiles of open parts, zones, arrows and the curves of messages.

import { groupBy } from "../../common/lists";
import { textWidth } from "../../common/text";
import type { EventLog } from "../../data/event-log";
import type { Structure } from "../../data/protocol";
import { tileSize } from "../inside/fields";
import { arrangeTiles, type Block, type Instance, instancesOf, type Tile, visibleInstances } from "../inside/instances";
import { type Graph, listedServices, type Part } from "../model/graph";
import { linksOf } from "../model/machines";
import type { Design } from "../model/tree";
import { CARD, type Frame, framesOf, type Point, zoneAt } from "../model/zones";
import { type DiscoveryLink, discoveryLinks } from "./discovery";
import { summary } from "./elements";
import { displacement, type Growth } from "./expansion";
import type { FoldedGraph } from "./folding";
import { boundsOf, centreOf, contains, curveBetween, moved, overlap, padded, pointAlong, type Size } from "./geometry";
import { layOut } from "./layout";
import { type Route, route, separateLabels } from "./routing";

export const MARGIN = 18;
const OPEN = { header: 38, padding: 10 };
const MESSAGE_ROOM = 30; // beside an open part
const LINK_ROW = 20; // links are listed below a frame
const BALANCING_HEIGHT = 28;
const GUEST = { margin: 14, header: 34 };

/** What a card holds. While it is open, `guests` are its instances in other zones' frames. */
export interface Contents extends Size {
  part: Part;
  summary: string;
  /** Whether it is open, and has more instances than tiles. */
  isPartial: boolean;
  block: Block | null;
  guests: (Instance & Size)[];
}

export interface SceneInput {
  design: Design;
  whole: Graph;
  graph: FoldedGraph;
  positions: Map<string, Point>;
  structure?: Structure;
  log: EventLog | null;
  /** The ids of the open parts. */
  open: string[];
  struck: string[];
  isUpright: boolean;
}

export function contentsOf(part: Part, input: SceneInput): Contents {
  const { design, graph, structure, log } = input;
  const more = graph.folds.get(part.id)?.more;
  const all = structure && !more ? instancesOf(part, structure) : [];
  const isOpen = input.open.includes(part.id) && all.length > 0;
  const shown = visibleInstances(all, input.struck).filter(({ isHelper }) => isOpen || !isHelper);
  const size = tileSize(
    shown.map(({ name }) => name),
    isOpen ? log : null,
  );
  const home = zoneAt(design, input.positions.get(part.id)!);
  const framed = part.kind === "users" ? [] : framesOf(design).flatMap(({ name }) => (name === home ? [] : name));
  const guests = shown
    .filter(({ zone }) => isOpen && framed.includes(zone))
    .map((instance) => ({ ...instance, ...size }));
  const isPartial = isOpen && shown.length < all.length;
  const listed = part.kind === "registry" ? listedServices(design, input.whole, structure).length : 0;
  const text = more ? `+${more} more` : isPartial ? partialSummary(shown, all) : summary(design, part, all, listed);
  const name = (font: number) => textWidth(part.name, font, true);
  if (!isOpen) {
    const width = Math.max(CARD.width, name(18) + 64, name(24) + 22, textWidth(text, 12.5) + 66);
    const isBalanced =
      !more && part.kind === "service" && structure?.balancers?.some(([, , callee]) => callee === part.name);
    const height = CARD.height + (isBalanced && !input.isUpright ? BALANCING_HEIGHT : 0); // a phone has no room
    return { part, summary: text, isPartial, guests, block: null, width: Math.ceil(width), height };
  }
  const arePeers = part.kind !== "service" || graph.connections.some(({ from, to }) => from === part && to === part);
  const block = arrangeTiles(
    shown.filter(({ zone }) => !framed.includes(zone)),
    size,
    arePeers,
    input.isUpright,
  );
  const width = Math.max(
    block.width + 2 * OPEN.padding,
    name(18) + textWidth(text, 12.5) + 62,
    name(24) + 56,
    CARD.width,
  );
  const height = Math.max(block.height + OPEN.header + OPEN.padding, CARD.height);
  return { part, summary: text, isPartial, guests, block, width: Math.ceil(width), height };
}

function partialSummary(shown: Instance[], all: Instance[]) {
  const servers = all.filter(({ isHelper }) => !isHelper);
  const [some, shards] = [shown, servers].map((list) => new Set(list.map(({ service }) => service)).size);
  if (shards < 2) return `${shown.length} of ${all.length} shown`;
  return `${some} of ${shards} shards, ${shown.length} of ${servers.length} servers shown`;
}

export class Scene {
  readonly cards = new Map<string, Contents & Frame>();
  readonly tiles = new Map<string, Tile & { part: Part }>();
  /** The frames that the user has drawn, and those within open parts. */
  readonly frames: ReturnType<typeof framesOf>;
  readonly zones: Block["zones"] = [];
  readonly routes = new Map<string, Route>();
  readonly discovery: DiscoveryLink[];
  /** The instances of all parts, each with the part whose card stands for it. */
  readonly places = new Map<string, Instance & { part: Part }>();
  /** What lines and labels should not cover. */
  readonly obstacles: Frame[];
  readonly bounds: Frame;
  #growths: Growth[];
  #keepsRows: boolean;
  #curves = new Map<Frame, Map<Frame, Point[]>>();

  constructor(input: SceneInput, contents: Contents[], dragged: Record<string, Partial<Frame>> | null) {
    const { design, whole, graph, positions, structure, isUpright } = input;
    const closed = (part: Part) => ({ ...positions.get(part.id)!, ...CARD });
    const stored = framesOf(design);
    const guests = groupBy(
      contents.flatMap(({ part, guests }) => guests.map((guest) => ({ ...guest, part }))),
      ({ zone }) => zone,
    );
    this.#keepsRows = stored.length > 0;
    this.#growths = contents.map(({ part, width, height, block }) => ({
      ...closed(part),
      extra: { width: width - CARD.width + (block ? MESSAGE_ROOM : 0), height: height - CARD.height },
    }));
    this.#growths.push(...stored.flatMap((frame) => roomForGuests(frame, guests.get(frame.name) ?? [], this.#growths)));
    const upright = isUpright && layOut(graph, new Map(contents.map((one) => [one.part.id, one])));
    for (const one of contents) {
      const centre = moved(centreOf(closed(one.part)), this.#shift(closed(one.part)));
      const corner = upright
        ? upright(one.part.id)
        : { x: Math.round(centre.x - one.width / 2), y: Math.round(centre.y - one.height / 2) };
      this.#addCard({ ...one, ...corner, ...dragged?.[one.part.id] });
    }
    this.frames = stored.map((frame) => ({
      ...frame,
      ...this.#stretched(frame),
      ...dragged?.[frame.id],
    }));
    for (const frame of this.frames) this.#addGuests(frame, guests.get(frame.name) ?? []);
    for (const part of whole.parts)
      for (const instance of structure ? instancesOf(part, structure) : [])
        this.places.set(instance.name, { ...instance, part: graph.standIns.get(part.id)! });
    const cards = [...this.cards.values()];
    for (const { id, from, to } of graph.connections)
      this.routes.set(id, route(this.cards.get(from.id)!, this.cards.get(to.id)!, cards, isUpright));
    const listed = listedServices(design, whole, structure);
    this.discovery = discoveryLinks(graph, listed, this.cards, separateLabels(this.routes.values(), cards));
    const bends = this.discovery.map(({ points }) => ({ ...pointAlong(points, 0.5), width: 0, height: 0 }));
    const withLinks = this.frames.map((one) => ({
      ...one,
      height: one.height + LINK_ROW * linksOf(design, one.name).length,
    }));
    this.bounds = padded(boundsOf([...cards, ...withLinks, ...bends]), MARGIN);
    const title = (card: Contents & Frame) => ({ ...card, width: Math.min(card.width, 220), height: OPEN.header - 6 });
    this.obstacles = [...cards.map((card) => (card.block ? title(card) : card)), ...this.tiles.values()];
  }

  /** Return the tile of a place, or else the card of its part. */
  boxOf(place: string) {
    return this.tiles.get(place) ?? this.cards.get(this.places.get(place)?.part.id ?? "");
  }

  curve(from: Frame, to: Frame) {
    const known = this.#curves.get(from) ?? new Map<Frame, Point[]>();
    if (!known.has(to)) {
      const area = padded(boundsOf([from, to]), 200);
      this.#curves.set(
        from,
        known.set(
          to,
          curveBetween(
            from,
            to,
            this.obstacles.filter((one) => overlap(one, area)),
          ),
        ),
      );
    }
    return known.get(to)!;
  }

  /** Return the point of the closed drawing that is shown at or near a point. */
  toStored(shown: Point) {
    const back = (guess: Point) => {
      const { x, y } = this.#shift({ ...guess, width: 0, height: 0 });
      return moved(shown, { x: -x, y: -y });
    };
    return back(back(back(shown)));
  }

  #shift(frame: Frame) {
    return displacement(this.#growths, frame, this.#keepsRows);
  }

  #stretched({ x, y, width, height }: Frame) {
    const corners = [
      { x, y, width: 0, height: 0 },
      { x: x + width, y: y + height, width: 0, height: 0 },
    ];
    return boundsOf(corners.map((corner) => moved(corner, this.#shift(corner))));
  }

  #addCard(card: Contents & Frame) {
    const { part, block } = card;
    this.cards.set(part.id, card);
    if (!block) return;
    const corner = { x: card.x + (card.width - block.width) / 2, y: card.y + OPEN.header };
    for (const tile of block.tiles) this.tiles.set(tile.name, { ...moved(tile, corner), part });
    this.zones.push(...block.zones.map((zone) => moved(zone, corner)));
  }

  #addGuests(frame: Frame, guests: (Instance & Size & { part: Part })[]) {
    let y = frame.y + frame.height - stackHeight(guests);
    for (const guest of guests) {
      this.tiles.set(guest.name, { ...guest, x: frame.x + (frame.width - guest.width) / 2, y });
      y += guest.height + GUEST.margin;
    }
  }
}

const stackHeight = (guests: Size[]) => guests.reduce((sum, { height }) => sum + height + GUEST.margin, 0);

// Guests are stacked at the bottom of a frame, which grows there if its cards leave too little room.
function roomForGuests(frame: Frame, guests: Size[], cards: Frame[]): Growth[] {
  if (!guests.length) return [];
  const inside = cards.filter((card) => contains(frame, centreOf(card)));
  const top = Math.max(frame.y + GUEST.header, ...inside.map(({ y, height }) => y + height + GUEST.margin));
  const bottom = frame.y + frame.height;
  const width = Math.max(...guests.map((guest) => guest.width)) + 2 * GUEST.margin - frame.width;
  return [{ ...frame, y: bottom - 1, height: 1, extra: { width, height: top + stackHeight(guests) - bottom } }];
}
