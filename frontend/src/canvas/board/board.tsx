// The drawing of one variant, with its run. In an editor, parts are dropped, moved and connected on it.

import {
  Background,
  type EdgeChange,
  type NodeChange,
  type OnConnectEnd,
  Panel,
  ReactFlow,
  useKeyPress,
  useReactFlow,
  useViewportStore,
} from "@xyflow/react";
import { type CSSProperties, type DragEvent, type ReactNode, useMemo, useState } from "react";
import type { Page } from "../../state/page";
import { type Outcome, usePage } from "../hooks";
import type { PressTile } from "../inside/tiles";
import { connect } from "../model/connections";
import type { Part } from "../model/graph";
import { linksOf } from "../model/machines";
import { movePart } from "../model/parts";
import { type Design, LAYOUT, put } from "../model/tree";
import { CARD, type Frame, framesOf, type Point, setFrame, zoneAt } from "../model/zones";
import { DRAGGED } from "../panels/buttons";
import type { Target } from "../targets";
import { DiscoveryArrows } from "./discovery";
import { callEdges, partNodes } from "./elements";
import { type Fold, isFoldable } from "./folding";
import { boundsOf, centreOf, contains, moved } from "./geometry";
import { Overlay } from "./overlay";
import { ReadingsContext, readingsAt } from "./readings";
import { CallArrow, PartCard, ToggleContext, ZoneFrame, type ZoneNode } from "./shapes";
import { MIN_ZOOM, useFit } from "./use-fit";
import { type SceneProps, useScene } from "./use-scene";
import { ZoomButtons } from "./zoom-buttons";

const NODE_TYPES = { part: PartCard, zone: ZoneFrame };
const EDGE_TYPES = { call: CallArrow };
const GRID: [number, number] = [10, 10];
const NAME_PX = { onScreen: 13, least: 15, detailed: 18, most: 24 }; // above `detailed`, cards show only name and load
const CLOSE_UP = 1.333; // the largest automatic zoom

interface Props extends SceneProps {
  variant: string;
  /** The id of the element, if the page has further boards. */
  id?: string;
  comparedWith?: Design;
  control?: string;
  select?: (id: string) => void;
  /** All selected items. Shift adds parts to them. */
  group?: string[];
  setGroup?: (ids: string[]) => void;
  /** Without it, the drawing cannot be edited. */
  change?: (mutate: (next: Design) => void) => void;
  drop?: (item: string, centre: Point, target: Target) => void;
  press?: PressTile;
  /** Whether panning and zooming are off, so that the surrounding page scrolls. */
  isStill?: boolean;
  /** Whether the wheel scrolls the surrounding page, although parts can be selected. */
  isEmbedded?: boolean;
}

export function Board(props: Props) {
  const { page, design, variant, outcome, comparedWith, control = "", selection = "", select, change, drop } = props;
  const { group = [], setGroup } = props;
  const isExtending = useKeyPress(setGroup ? "Shift" : null);
  const flow = useReactFlow();
  const nameSize = useViewportStore(({ transform }) =>
    Math.max(NAME_PX.least, Math.min(Math.ceil(NAME_PX.onScreen / transform[2]), NAME_PX.most)),
  );
  const log = usePage(page, () => (props.isReference ? null : page.inside.shownLog));
  const { whole, graph, positions, scene, resting, open, isUpright, setDragged, toggleFold } = useScene(props);
  const isEditable = Boolean(change);
  const frames = framesOf(design);
  const [visited, setVisited] = useState("");
  const cause = outcome?.result.cause;
  const names = [[...page.inside.open].at(-1), cause?.culprits[0] ?? cause?.chain.at(-1)];
  const ids = [visited, ...names.map((wanted) => graph.parts.find(({ name }) => name === wanted)?.id ?? "")];
  const focus = ids.map((id) => resting.cards.get(id)).find(Boolean);
  const hasWheel = Boolean(select) && !props.isEmbedded;
  const maxZoom = open.length || !hasWheel || graph.folds.size ? CLOSE_UP : 1;
  const { fit, hold, release, onMove } = useFit(resting, focus, maxZoom, Boolean(comparedWith || props.isReference));

  function toggle(part: Part, fold?: Fold) {
    setVisited(part.id);
    release();
    page.show("services"); // the next variant must not close the part
    fold ? toggleFold(fold) : page.inside.toggle(part.name);
  }

  const cards = useMemo(
    () => partNodes(design, graph, scene, control, comparedWith),
    [design, graph, scene, control, comparedWith],
  );
  const arrows = useMemo(() => callEdges(design, graph, scene, control), [design, graph, scene, control]);
  const zones = scene.frames.map(({ id, name, x, y, width, height }): ZoneNode => {
    const data = {
      name,
      links: linksOf(design, name),
      resize: (frame: Frame) => finish((next) => setFrame(next, id, storedFrame(frame))),
    };
    return {
      id,
      type: "zone",
      position: { x, y },
      width,
      height,
      measured: { width, height },
      zIndex: -1,
      ariaLabel: `zone ${name}`,
      data,
    };
  });
  const marked = <T extends { id: string }>(item: T) =>
    item.id === selection || group.includes(item.id) ? { ...item, selected: true } : item;
  const partWith = (id?: string) => graph.parts.find((part) => part.id === id);
  const partUnder = ({ clientX, clientY }: { clientX: number; clientY: number }) =>
    [...scene.cards.values()].findLast((card) => contains(card, flow.screenToFlowPosition({ x: clientX, y: clientY })))
      ?.part;

  function storedFrame({ x, y, width, height }: Frame) {
    const corners = [
      { x, y },
      { x: x + width, y: y + height },
    ];
    return boundsOf(corners.map((corner) => ({ ...resting.toStored(corner), width: 0, height: 0 })));
  }

  function finish(mutate: (next: Design) => void) {
    hold();
    change?.(mutate);
    setDragged(null);
  }

  // A zone takes its parts along.
  function move(next: Design, id: string, shown: Point) {
    const frame = frames.find((one) => one.id === id);
    const before = resting.cards.get(id) ?? resting.frames.find((one) => one.id === id)!;
    const to = moved<Point>(frame ?? positions.get(id)!, {
      x: Math.round(shown.x - before.x),
      y: Math.round(shown.y - before.y),
    });
    if (!frame) {
      // Where frames are stretched, the part goes into the zone in which it was dropped.
      const centre = centreOf({ ...before, ...shown });
      const isRight = zoneAt(design, to) === resting.frames.findLast((one) => contains(one, centre))?.name;
      const corner = moved(resting.toStored(centre), { x: -CARD.width / 2, y: -CARD.height / 2 });
      return movePart(next, partWith(id)!, isRight ? to : corner, positions.get(id));
    }
    for (const [part, { x, y }] of positions)
      if (zoneAt(design, { x, y }) === frame.name) put(next, [LAYOUT, part], [x + to.x - frame.x, y + to.y - frame.y]);
    setFrame(next, id, { ...frame, ...to });
  }

  function onChanges(changes: Iterable<NodeChange | EdgeChange>) {
    const drops: [string, Point][] = [];
    const chosen = new Set(group.filter(partWith));
    let isRegrouped = false;
    for (const change of changes) {
      if (change.type === "select" && !isExtending && change.selected) select?.(change.id);
      if (change.type === "select" && isExtending && partWith(change.id)) {
        chosen[change.selected ? "add" : "delete"](change.id);
        isRegrouped = true;
      }
      if (change.type === "dimensions" && change.resizing)
        setDragged((old) => ({ ...old, [change.id]: { ...old?.[change.id], ...change.dimensions } }));
      if (change.type !== "position" || !change.position) continue;
      const { id, position, dragging } = change;
      if (dragging === false) drops.push([id, position]);
      else setDragged((old) => ({ ...old, [id]: { ...old?.[id], ...position } }));
    }
    if (isRegrouped) setGroup?.([...chosen]);
    if (drops.length) finish((next) => drops.map(([id, position]) => move(next, id, position)));
  }

  // The whole card is a target, not only its handle.
  const onConnectEnd: OnConnectEnd = (event, { fromNode, toNode }) => {
    const from = partWith(fromNode?.id);
    const to = partUnder("changedTouches" in event ? event.changedTouches[0] : event) ?? partWith(toNode?.id);
    if (from && to && from !== to) change?.((next) => connect(next, from, to));
  };

  function onDrop(event: DragEvent) {
    event.preventDefault();
    hold();
    const point = flow.screenToFlowPosition({ x: event.clientX, y: event.clientY });
    const tile = [...scene.tiles.values()].find((one) => contains(one, point));
    const zone = [...scene.zones, ...scene.frames].find((one) => contains(one, point))?.name;
    drop?.(event.dataTransfer.getData(DRAGGED), scene.toStored(point), {
      part: tile?.part ?? partUnder(event),
      instance: tile?.name,
      zone,
    });
  }

  return (
    <Measured page={page} outcome={outcome}>
      <ToggleContext value={toggle}>
        <ReactFlow
          aria-label={`Drawing of ${variant}`}
          id={props.id ?? (props.isReference ? "reference" : "selected")}
          nodes={[...zones, ...cards].map(marked)}
          edges={arrows.map((arrow) =>
            [arrow.source, arrow.target].includes(selection)
              ? { ...arrow, className: `${arrow.className} adjacent` }
              : marked(arrow),
          )}
          className={`${nameSize > NAME_PX.detailed ? "distant" : ""} ${log ? "detailed" : ""} ${isEditable ? "" : "read-only"}`}
          style={{ "--name-size": `${nameSize}px` } as CSSProperties}
          nodeTypes={NODE_TYPES}
          edgeTypes={EDGE_TYPES}
          onNodesChange={onChanges}
          onEdgesChange={onChanges}
          onConnectEnd={onConnectEnd}
          onPaneClick={() => select?.("")}
          onNodeClick={({ shiftKey }, { id }) => !shiftKey && group.length > 1 && select?.(id)}
          onNodeDoubleClick={(_, { id }) => partWith(id) && toggle(partWith(id)!)}
          zoomOnDoubleClick={false}
          zoomOnScroll={hasWheel}
          preventScrolling={hasWheel}
          panOnDrag={!props.isStill}
          elementsSelectable={Boolean(select)}
          onMove={onMove}
          onDragOver={(event) => isEditable && event.dataTransfer.types.includes(DRAGGED) && event.preventDefault()}
          onDrop={onDrop}
          nodesDraggable={isEditable && !isUpright}
          nodesConnectable={isEditable}
          selectNodesOnDrag={false}
          connectOnClick={false}
          elevateNodesOnSelect={false}
          deleteKeyCode={null}
          selectionKeyCode={setGroup ? "Shift" : null}
          multiSelectionKeyCode={setGroup ? "Shift" : null}
          panActivationKeyCode={null}
          minZoom={MIN_ZOOM}
          snapToGrid
          snapGrid={GRID}
        >
          <Background gap={20} size={1.4} />
          {scene.discovery.length > 0 && <DiscoveryArrows links={scene.discovery} />}
          {outcome && (
            <Overlay
              page={page}
              scene={scene}
              outcome={outcome}
              log={log}
              press={props.isReference ? () => select?.("") : props.press}
            />
          )}
          <Panel position="bottom-left" className="zoom" hidden={props.isStill}>
            <ZoomButtons fit={fit} />
            {select && isFoldable(whole) && (
              <select
                aria-label="Go to a part"
                value=""
                onChange={({ target }) => {
                  select(target.value);
                  setVisited(target.value);
                  release();
                }}
              >
                <option value="">Go to …</option>
                {whole.parts.map(({ id, name }) => (
                  <option key={id} value={id}>
                    {name}
                  </option>
                ))}
              </select>
            )}
          </Panel>
        </ReactFlow>
      </ToggleContext>
    </Measured>
  );
}

// Only the cards and arrows render again as the clock advances.
function Measured({ page, outcome, children }: { page: Page; outcome?: Outcome; children: ReactNode }) {
  const time_s = usePage(page, () => page.clock.reading_s);
  const last = usePage(page, () => page.last);
  const reference = usePage(page, () => (page.reference ? page.before : null));
  const readings = useMemo(
    () => outcome && readingsAt(outcome, time_s, [last, reference]),
    [outcome, time_s, last, reference],
  );
  return <ReadingsContext value={readings}>{children}</ReadingsContext>;
}
