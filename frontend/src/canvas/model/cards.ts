// Keeps the view of services in step with the gestures in the view of machines, which has no positions of its own.

import { overlap } from "../board/geometry";
import { graphOf } from "./graph";
import { type Design, LAYOUT, put, remove } from "./tree";
import { CARD, type Frame, framesOf, NEW_FRAME, type Point, setFrame, storedPosition, zoneAt } from "./zones";

const HEADER = 40; // of a frame
const ROW = CARD.height + 30; // a card grows if it shows its balancing
const FRAME_GAP = 50;
const FIRST_FRAME = { x: 310, y: 80 }; // right of the users

/** Return the position for a frame to the right of all frames and cards. */
export function nextFramePosition(design: Design, cards: Point[]): Point {
  const frames = framesOf(design);
  const taken = [...frames, ...cards.map((card) => ({ ...card, ...CARD }))];
  const x = Math.max(FIRST_FRAME.x, ...taken.map((one) => one.x + one.width + FRAME_GAP));
  return { x, y: frames[0]?.y ?? FIRST_FRAME.y };
}

/** Move the card of each part that runs in one zone into that zone's frame, if the zone has one. */
export function moveCardsIntoZones(design: Design) {
  for (const { id, zones } of graphOf(design).parts) {
    const frame = framesOf(design).find(({ name }) => name === zones.join());
    const position = storedPosition(design, id);
    if (frame && !(position && zoneAt(design, position) === frame.name)) moveCardInto(design, id, frame);
  }
}

/** Use the first free row. The frame grows downwards, but never over another frame. */
function moveCardInto(design: Design, id: string, frame: Frame & { id: string; name: string }) {
  const cards = graphOf(design).parts.flatMap((part) => {
    const position = part.id !== id && storedPosition(design, part.id);
    return position ? [{ ...position, ...CARD, part }] : [];
  });
  const [own, others] = [true, false].map((is) => cards.filter((card) => (zoneAt(design, card) === frame.name) === is));
  const row = { x: frame.x + (NEW_FRAME.width - CARD.width) / 2, y: frame.y + HEADER, width: CARD.width, height: ROW };
  while (own.some((card) => overlap(card, row))) row.y += ROW;
  const grown = { ...frame, height: Math.max(frame.height, row.y + ROW - frame.y) };
  const isGrown = grown.height > frame.height;
  if (isGrown && framesOf(design).some((other) => other.id !== frame.id && overlap(other, grown))) return;
  setFrame(design, frame.id, grown);
  put(design, [LAYOUT, id], [row.x, row.y].map(Math.round));
  for (const card of others) if (isGrown && overlap(card, grown)) remove(design, [LAYOUT, card.part.id]);
}
