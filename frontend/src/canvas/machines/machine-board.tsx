// The view of regions, zones, machines and links. Python lays it out; the run supplies the loads.

import { Background, Panel, ReactFlow, useReactFlow, useViewportStore, ViewportPortal } from "@xyflow/react";
import { type DragEvent, useCallback, useLayoutEffect, useMemo, useRef, useState } from "react";
import type { MachinePart, MachinePicture } from "../../data/protocol";
import type { Page } from "../../state/page";
import { contains, padded, type Size } from "../board/geometry";
import { readingsAt } from "../board/readings";
import { MIN_ZOOM, VIEW_CHOICE_HEIGHT } from "../board/use-fit";
import { ZoomButtons } from "../board/zoom-buttons";
import { type Outcome, usePage, useSize } from "../hooks";
import type { Point } from "../model/zones";
import { DRAGGED } from "../panels/buttons";
import { LinkHandles } from "./link-handles";
import { LinkLine, PartBox } from "./parts";
import { activeNotes, meterSeries, namesIn, noteOn, sharesOf, shareText } from "./readings";

const NO_PICTURE: MachinePicture = { width: 0, height: 0, parts: [], captions: [], alternatives: [] };
const EMPTY_ZONE = { width: 190, height: 110, gap: 40 };
/** The room around the picture, in pixels of the screen: for the choice of view above, and for two lines of notes. */
const ROOM = { side: 8, top: VIEW_CHOICE_HEIGHT + 6, bottom: 46 };
const MAX_ZOOM = 1.5;
/** Among the arrangements that fit at this zoom, the one that Python prefers is drawn. */
const LARGE_ENOUGH = 1.1;
const HANDLE_REACH = 16; // a link may be dropped this far outside a zone
const [MOST_NOTES, NOTES_MARGIN] = [3, 10];

interface Props {
  page: Page;
  variant: string;
  picture?: MachinePicture;
  outcome?: Outcome;
  /** Zones that the user has drawn. Those without machines are not in the picture yet. */
  zones?: string[];
  isSelected?: (part: MachinePart) => boolean;
  select?: (part?: MachinePart) => void;
  /** Without them, the picture cannot be edited. `under` has the parts at the place of a drop, the outermost first. */
  link?: (from: string, to: string) => void;
  drop?: (item: string, under: MachinePart[]) => void;
  isStill?: boolean;
  isEmbedded?: boolean;
}

function withEmptyZones(picture: MachinePicture, zones: string[]): MachinePicture {
  const missing = zones.filter((zone) => !picture.parts.some((part) => part.kind === "zone" && part.zones[0] === zone));
  const { width, height, gap } = EMPTY_ZONE;
  const left = picture.width && picture.width + gap;
  const parts = missing.map((zone, index): MachinePart => {
    const [name, box] = [`zone ${zone}`, [left + index * (width + gap), 0, width, height] as MachinePart["box"]];
    return { kind: "zone", name, title: name, aside: "empty", subjects: [], meters: [], box, path: [], zones: [zone] };
  });
  if (!parts.length) return picture;
  const size = { width: left + parts.length * (width + gap) - gap, height: Math.max(picture.height, height) };
  return { ...picture, ...size, parts: [...picture.parts, ...parts] };
}

const zoomToFit = (size: Size, room: Size) => Math.min(room.width / size.width, room.height / size.height);

/** Return the picture in the arrangement that is largest in a room. */
function arranged(picture: MachinePicture, room: Size): MachinePicture {
  const score = (size: Size) => Math.min(zoomToFit(size, room), LARGE_ENOUGH);
  const [best] = [picture, ...picture.alternatives].toSorted((one, other) => score(other) - score(one));
  return { ...picture, ...best, parts: picture.parts.map((part, index) => ({ ...part, ...best.parts[index] })) };
}

export function MachineBoard(props: Props) {
  const { page, variant, outcome, link, drop, isStill } = props;
  const flow = useReactFlow();
  const drawnZones = JSON.stringify(props.zones ?? []);
  const [width, height] = [useViewportStore((state) => state.width), useViewportStore((state) => state.height)];
  // The room for the notes only grows, so that the picture does not jump whenever one comes or goes.
  const [bottom, setBottom] = useState(ROOM.bottom);
  const isPanned = useRef(false);
  const makeRoom = useCallback((needed: number) => isPanned.current || setBottom((old) => Math.max(old, needed)), []);
  const room = useMemo(
    () => ({ width: width - 2 * ROOM.side, height: Math.max(height - ROOM.top - bottom, height / 3) }),
    [width, height, bottom],
  );
  const picture = useMemo(
    () => withEmptyZones(arranged(props.picture ?? NO_PICTURE, room), JSON.parse(drawnZones)),
    [props.picture, room, drawnZones],
  );
  const fit = useCallback(() => {
    const size = { width: picture.width, height: picture.height };
    const zoom = Math.max(Math.min(zoomToFit(size, room), MAX_ZOOM), MIN_ZOOM);
    const x = ROOM.side + (room.width - zoom * size.width) / 2;
    const y = ROOM.top + (room.height - zoom * size.height) / 2;
    isPanned.current = false;
    if (room.width > 0 && room.height > 0 && flow.viewportInitialized) flow.setViewport({ x, y, zoom });
  }, [flow, room, picture.width, picture.height]);
  useLayoutEffect(fit, [fit]);

  const partsAt = (point: Point, margin = 0) =>
    picture.parts.filter(
      ({ box }) => box && contains(padded({ x: box[0], y: box[1], width: box[2], height: box[3] }, margin), point),
    );
  const zoneAt = (point: Point) => partsAt(point, HANDLE_REACH).find(({ kind }) => kind === "zone")?.zones[0];
  function onDrop(event: DragEvent) {
    event.preventDefault();
    const point = flow.screenToFlowPosition({ x: event.clientX, y: event.clientY });
    const line = (event.target as Element).closest<SVGElement>("[data-line]")?.dataset.line;
    const lines = picture.parts.filter(({ name }) => name === line);
    drop?.(event.dataTransfer.getData(DRAGGED), [...partsAt(point), ...lines]);
  }

  const hasWheel = Boolean(props.select) && !props.isEmbedded;
  const zones = picture.parts.filter(({ kind, name }) => kind === "zone" && name.startsWith("zone "));
  return (
    <ReactFlow
      aria-label={`Machines of ${variant}`}
      className="machines"
      nodes={[]}
      onPaneClick={({ target }) => (target as Element).closest(".machine-picture") || props.select?.()}
      zoomOnDoubleClick={false}
      zoomOnScroll={hasWheel}
      preventScrolling={hasWheel}
      panOnDrag={!isStill}
      onDragOver={(event) => drop && event.dataTransfer.types.includes(DRAGGED) && event.preventDefault()}
      onDrop={onDrop}
      onMove={(event) => (isPanned.current ||= Boolean(event))}
      panActivationKeyCode={null}
      minZoom={MIN_ZOOM}
    >
      <Background gap={20} size={1.4} />
      <ViewportPortal>
        <svg className="machine-picture" width={picture.width} height={picture.height}>
          <title>Zones, machines and links</title>
          <Parts {...props} picture={picture} />
          {link && zones.length > 1 && <LinkHandles zones={zones} zoneAt={zoneAt} link={link} />}
        </svg>
      </ViewportPortal>
      <Notes page={page} outcome={outcome} captions={picture.captions} makeRoom={makeRoom} />
      <Panel position="bottom-left" className="zoom" hidden={isStill}>
        <ZoomButtons fit={fit} />
      </Panel>
    </ReactFlow>
  );
}

function Parts({ page, picture, outcome, isSelected, select }: Props & { picture: MachinePicture }) {
  const time_s = usePage(page, () => page.clock.reading_s);
  const result = outcome?.result;
  const series = useMemo(() => meterSeries(picture, result?.machines), [picture, result]);
  const readings = outcome && readingsAt(outcome, time_s, []);
  const notes = activeNotes(result, time_s);
  // The same function every time, so that a part is drawn again only when its figures change.
  const latest = useRef(select);
  latest.current = select;
  const choose = useCallback((part: MachinePart) => latest.current?.(part), []);

  function propsOf(part: MachinePart) {
    const window = readings?.window ?? 0;
    const note = noteOn(part.subjects, notes);
    const states = new Set(namesIn(part, "instance").map((name) => readings?.states.get(name)));
    const state = states.size === 1 ? [...states][0] : undefined;
    const shares = sharesOf(part, result, window);
    const stopped = state === "down" || state === "off" ? state : "";
    return {
      part,
      loads: readings
        ? series
            .get(part)!
            .map((values) => values[window] ?? 0)
            .join(" ")
        : "",
      aside: note?.word ?? (stopped || (shares.length ? `${shareText(shares)} of calls` : part.aside)),
      look: note ? `noted ${note.tone} ${["cut", "down"].includes(note.word) ? note.word : ""}` : stopped,
      isSelected: Boolean(isSelected?.(part)),
      select: select && choose,
    };
  }

  return (
    <>
      {picture.parts.map((part) => part.path.length > 0 && <LinkLine key={part.name} {...propsOf(part)} />)}
      {picture.parts.map((part, index) => part.box && <PartBox key={String([index, part.name])} {...propsOf(part)} />)}
    </>
  );
}

interface NotesProps extends Pick<Props, "page" | "outcome"> {
  captions: string[];
  /** Gets the height that the notes need, in pixels. */
  makeRoom: (height: number) => void;
}

/** The sentences that apply at the clock's time, and the picture's captions if they leave room. */
function Notes({ page, outcome, captions, makeRoom }: NotesProps) {
  const time_s = usePage(page, () => page.clock.reading_s);
  const notes = activeNotes(outcome?.result, time_s).map(({ note }) => note);
  const lines = [...notes, ...captions.map((text) => ({ text, tone: "" }))].slice(0, MOST_NOTES);
  const [measure, size] = useSize();
  useLayoutEffect(() => void (size && makeRoom(size.height + NOTES_MARGIN)), [size, makeRoom]);
  return (
    <div ref={measure} className="picture-notes">
      {lines.map(({ text, tone }) => (
        <p key={text} className={tone}>
          {text}
        </p>
      ))}
    </div>
  );
}
