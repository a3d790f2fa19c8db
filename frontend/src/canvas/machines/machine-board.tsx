// The view of regions, zones, machines and links. Python lays it out; the run supplies the loads.

import { Background, Panel, ReactFlow, useReactFlow, useViewportStore, ViewportPortal } from "@xyflow/react";
import { type DragEvent, useCallback, useLayoutEffect, useMemo, useRef } from "react";
import type { MachinePart, MachinePicture } from "../../data/protocol";
import type { Page } from "../../state/page";
import { contains, padded } from "../board/geometry";
import { readingsAt } from "../board/readings";
import { MIN_ZOOM } from "../board/use-fit";
import { ZoomButtons } from "../board/zoom-buttons";
import { type Outcome, usePage } from "../hooks";
import type { Point } from "../model/zones";
import { DRAGGED } from "../panels/buttons";
import { LinkHandles } from "./link-handles";
import { LinkLine, PartBox } from "./parts";
import { activeNotes, meterSeries, namesIn, noteOn, sharesOf, shareText } from "./readings";

const NO_PICTURE: MachinePicture = { width: 0, height: 0, parts: [], captions: [] };
const EMPTY_ZONE = { width: 190, height: 110, gap: 40 };
/** The room around the picture, in pixels of the screen: for the choice of view above, and for the notes below. */
const ROOM = { side: 16, top: 46, bottom: 66 };
const MAX_ZOOM = 1.5;
const MOST_NOTES = 3;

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

export function MachineBoard(props: Props) {
  const { page, variant, outcome, link, drop, isStill } = props;
  const flow = useReactFlow();
  const drawnZones = JSON.stringify(props.zones ?? []);
  const picture = useMemo(
    () => withEmptyZones(props.picture ?? NO_PICTURE, JSON.parse(drawnZones)),
    [props.picture, drawnZones],
  );
  const [width, height] = [useViewportStore((state) => state.width), useViewportStore((state) => state.height)];
  const fit = useCallback(() => {
    const room = { width: width - 2 * ROOM.side, height: height - ROOM.top - ROOM.bottom };
    const zoom = Math.max(Math.min(room.width / picture.width, room.height / picture.height, MAX_ZOOM), MIN_ZOOM);
    const [x, y] = [(width - zoom * picture.width) / 2, ROOM.top + (room.height - zoom * picture.height) / 2];
    if (width && height && flow.viewportInitialized) flow.setViewport({ x, y, zoom });
  }, [flow, width, height, picture.width, picture.height]);
  useLayoutEffect(fit, [fit]);

  const partsAt = (point: Point, margin = 0) =>
    picture.parts.filter(
      ({ box }) => box && contains(padded({ x: box[0], y: box[1], width: box[2], height: box[3] }, margin), point),
    );
  const zoneAt = (point: Point) => partsAt(point, ROOM.side).find(({ kind }) => kind === "zone")?.zones[0];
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
      <Notes page={page} outcome={outcome} captions={picture.captions} />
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

/** The sentences that apply at the clock's time, and the picture's captions if they leave room. */
function Notes({ page, outcome, captions }: { page: Page; outcome?: Outcome; captions: string[] }) {
  const time_s = usePage(page, () => page.clock.reading_s);
  const notes = activeNotes(outcome?.result, time_s).map(({ note }) => note);
  const lines = [...notes, ...captions.map((text) => ({ text, tone: "" }))].slice(0, MOST_NOTES);
  return (
    <Panel position="bottom-center" className="picture-notes">
      {lines.map(({ text, tone }) => (
        <p key={text} className={tone} title={text}>
          {text}
        </p>
      ))}
    </Panel>
  );
}
