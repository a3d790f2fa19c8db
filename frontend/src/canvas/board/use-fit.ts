// Keeps the drawing in view until the user pans or zooms, and keeps the view still while parts are placed by hand.

import { useReactFlow, useViewportStore } from "@xyflow/react";
import { useEffectEvent, useLayoutEffect, useRef } from "react";
import type { Frame } from "../model/zones";
import { centreOf, contains, padded } from "./geometry";
import { MARGIN, type Scene } from "./scene";

export const MIN_ZOOM = 0.05;
/** The pixels at the top of a board that the buttons of the views cover. */
export const VIEW_CHOICE_HEIGHT = 30;
/** At this zoom, names still have 13 pixels. A larger drawing is shown in part, around `focus`. */
const LEGIBLE_ZOOM = 0.545;
const COMPARED_ZOOM = 0.2;
const TILE_ZOOM = 0.85; // for an open part in a drawing that does not fit anyway

/** With `isCompared`, the whole drawing is shown even if its names become small. */
export function useFit(scene: Scene, focus: Frame | undefined, maxZoom: number, isCompared: boolean) {
  const flow = useReactFlow();
  const [width, height] = [useViewportStore((state) => state.width), useViewportStore((state) => state.height)];
  const state = useRef({ size: "", opened: "", isPanned: false, isHeld: false }).current;
  const cards = [...scene.cards.values()];
  const { bounds } = scene;
  const opened = String(cards.flatMap(({ part, block }) => (block ? part.id : [])));

  function fit(minZoom = MIN_ZOOM, around = focus ?? cards[0] ?? bounds) {
    state.isPanned = minZoom === MIN_ZOOM;
    if (!cards.length && !scene.frames.length) return;
    // A drawing that has no room to spare at a legible size may reach under the buttons.
    const spareHeight = height - minZoom * bounds.height;
    const top = Math.max(Math.min(spareHeight, VIEW_CHOICE_HEIGHT), 0);
    const freeHeight = height - top;
    const fitting = (frame: Frame) => Math.min(width / frame.width, freeHeight / frame.height, maxZoom);
    const isCloseUp = opened && minZoom > MIN_ZOOM && fitting(bounds) < minZoom;
    const zoom = Math.max(isCloseUp ? Math.min(fitting(padded(around, MARGIN)), TILE_ZOOM) : fitting(bounds), minZoom);
    const offset = (axis: "x" | "y", extent: number, room: number) => {
      const [middle, slack] = [centreOf(bounds)[axis], Math.max(extent - room / zoom, 0) / 2];
      // A part that is larger than the view keeps its heading in sight.
      const wanted = Math.min(centreOf(around)[axis], around[axis] - MARGIN / 2 + room / zoom / 2);
      return room / 2 - zoom * Math.max(middle - slack, Math.min(wanted, middle + slack));
    };
    const y = top + offset("y", bounds.height, freeHeight);
    flow.setViewport({ x: offset("x", bounds.width, width), y, zoom });
  }

  // An edit leaves the viewport alone while everything stays in sight.
  const follow = useEffectEvent((_layout: string) => {
    const { x, y, zoom } = flow.getViewport();
    const [left, top] = [bounds.x * zoom + x, bounds.y * zoom + y];
    const isVisible =
      left > -1 && top > -1 && left + bounds.width * zoom < width + 1 && top + bounds.height * zoom < height + 1;
    const size = maxZoom > 1 ? String([width, height, bounds.width, bounds.height]) : String(width);
    const view = { x: -x / zoom, y: -y / zoom, width: width / zoom, height: height / zoom };
    const needsFit = state.isHeld
      ? cards.some((card) => !contains(padded(view, MARGIN), centreOf(card)))
      : size !== state.size || !isVisible;
    if (opened !== state.opened || (!state.isPanned && needsFit))
      fit(isCompared && !opened ? COMPARED_ZOOM : LEGIBLE_ZOOM);
    Object.assign(state, { size, opened });
  });
  const layout = String([
    scene.frames.length,
    scene.tiles.size,
    ...cards.map((card) => [card.part.id, card.width, card.height, card === focus]),
  ]);
  useLayoutEffect(() => {
    if (width && height && flow.viewportInitialized) follow(layout);
  }, [width, height, layout, flow.viewportInitialized]);
  return {
    fit: () => fit(),
    hold: () => (state.isHeld = true),
    release: () => Object.assign(state, { isPanned: false, isHeld: false }),
    onMove: (event: unknown) => (state.isPanned ||= Boolean(event)),
  };
}
