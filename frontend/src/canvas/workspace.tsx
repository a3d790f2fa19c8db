// Arranges the canvas: palette, drawings, timeline and side panel. It holds the selection.

import { ReactFlowProvider } from "@xyflow/react";
import {
  useCallback,
  useEffect,
  useEffectEvent,
  useLayoutEffect,
  useMemo,
  useState,
  useSyncExternalStore,
} from "react";
import { Board, type DropTarget } from "./board/board";
import { isFoldable } from "./board/folding";
import { freePosition, positionsOf } from "./board/layout";
import { ICONS } from "./board/shapes";
import type { Draft } from "./draft";
import { useOutcome, usePage, usePointedControl, useReference } from "./hooks";
import { instancesOf } from "./inside/instances";
import { disconnect } from "./model/connections";
import { addFault, FAULTS, type FaultKind, parseSeconds } from "./model/faults";
import { graphOf } from "./model/graph";
import { addPart, deletePart } from "./model/parts";
import { at, equal, remove } from "./model/tree";
import { addZone, CARD, COLUMN, deleteZone, NEW_FRAME, type Point } from "./model/zones";
import { Banners } from "./panels/banners";
import { draggable } from "./panels/buttons";
import { Inspector } from "./panels/inspector";
import { SideTabs, useSideTab } from "./panels/side-tabs";
import { TextPane } from "./panels/text-pane";
import { snapTime, Timeline } from "./panels/timeline";
import { download, Toolbar } from "./panels/toolbar";

type Item = keyof typeof ICONS;
const TABS = ["Settings", "Charts", "Messages", "YAML"];
const MANY_PARTS = 8; // from this size on, the side panel starts closed

export function Workspace({ draft }: { draft: Draft }) {
  useSyncExternalStore(draft.subscribe, () => draft.revision);
  const [layouts] = useState(() => new Map<string, Map<string, Point>>());
  const isBlank = usePage(draft.page, () => draft.isBlank || Boolean(draft.version.newId && !draft.page.last));
  useLayoutEffect(() => void document.documentElement.toggleAttribute("data-blank", isBlank), [isBlank]);
  function automatic(variant: string) {
    const key = `${draft.version.newId} ${variant}`;
    if (!layouts.has(key)) layouts.set(key, new Map());
    return layouts.get(key)!;
  }
  return <Editor key={draft.version.newId} draft={draft} automatic={automatic} />;
}

/** `automatic` returns the positions of a variant's parts that the user has not placed. */
function Editor({ draft, automatic }: { draft: Draft; automatic: (variant: string) => Map<string, Point> }) {
  const { page, variant } = draft;
  const design = draft.design();
  const graph = useMemo(() => graphOf(design), [design]);
  const [selection, setSelection] = useState("");
  const [tab, setTab] = useSideTab(page, !draft.isValid ? "Settings" : graph.parts.length < MANY_PARTS ? "Charts" : "");
  const showSettings = useCallback(() => setTab("Settings"), []);
  const control = usePointedControl();
  const isStale = usePage(page, () => !page.isAnswered) || !draft.isValid || !draft.isRunning;
  const outcome = useOutcome(page, draft.isBlank);
  const reference = usePage(page, () =>
    page.reference !== variant && draft.variants.includes(page.reference ?? "") ? page.reference : null,
  );
  const referenceOutcome = useReference(page, reference);
  const duration_s = outcome?.structure.duration_s || parseSeconds(at(design.run, "duration")) || 60;
  const servers = graph.parts.filter(({ kind }) => kind !== "users");
  const selectedCall = graph.connections.find(({ id }) => id === selection);
  const target = servers.find(({ id }) => id === selection) ?? selectedCall?.to ?? servers[0];
  // A copy of a variant starts with the same picture.
  if (reference && !automatic(variant).size && equal(draft.design(reference).services, design.services))
    for (const entry of automatic(reference)) automatic(variant).set(...entry);
  const positions = isFoldable(graph) ? new Map<string, Point>() : positionsOf(design, graph, automatic(variant));
  const selectedZone = selection.match(/^zones\.(.*)/)?.[1];

  function select(id: string) {
    setSelection(id);
    if (id && tab !== "YAML") showSettings();
  }

  // Without a position, an item goes into the column where its kind usually is.
  function add(item: Item, centre?: Point) {
    const size = item === "zone" ? NEW_FRAME : CARD;
    const isFirst = item === "users" || item === "registry";
    const anchors = graph.parts.filter(({ kind }) => kind === "users" || (!isFirst && kind === "service"));
    const anchor = positions.get((anchors.find(({ id }) => id === selection) ?? anchors.at(-1))?.id ?? "") ?? {
      x: 60,
      y: 120,
    };
    const position = centre
      ? { x: 10 * Math.round((centre.x - size.width / 2) / 10), y: centre.y - size.height / 2 }
      : freePosition({ x: anchor.x + (isFirst ? 0 : COLUMN), y: anchor.y, ...size }, design, positions);
    draft.change((next) => select(item === "zone" ? addZone(next, position) : addPart(next, item, position)));
  }

  function inject(kind: FaultKind, at_s = duration_s / 3, dropped?: DropTarget) {
    const [start_s, for_s] = [at_s, Math.min(duration_s / 6, duration_s - at_s)].map((time_s) =>
      snapTime(time_s, duration_s),
    );
    const { part, zone, instance: chosen } = dropped ?? (selectedZone ? { zone: selectedZone } : { part: target });
    const instance = chosen ?? (part && outcome && instancesOf(part, outcome.structure)[0]?.name);
    const call =
      !dropped &&
      outcome?.structure.calls.find(({ from, to }) => from === selectedCall?.from.name && to === selectedCall.to.name);
    const times = { at_s: start_s, for_s };
    if (call && (kind === "cut" || kind === "slow"))
      draft.inject({ do: kind === "cut" ? kind : "delay", target: call.name, ...times });
    else if (!part) draft.inject({ do: kind === "outage" ? "crash" : kind, target: zone!, ...times });
    else if (kind === "cut" || kind === "loss")
      draft.inject({ do: kind, target: `instance ${instance ?? `${part.name}-1`}`, ...times });
    else draft.change((next) => select(addFault(next, kind, part, start_s, for_s, { instance, zone })));
    page.seek(start_s + for_s / 2);
  }

  function drop(item: string, centre: Point, on: DropTarget) {
    if (Object.hasOwn(ICONS, item)) add(item as Item, centre);
    else if (Object.hasOwn(FAULTS, item) && (on.part ? on.part.kind !== "users" : on.zone))
      inject(item as FaultKind, undefined, on);
    else draft.say("Drop a fault on a service, a store, a zone or the timeline.");
  }

  function deleteItem(id: string) {
    const [part, call] = [graph.parts.find((one) => one.id === id), graph.connections.find((one) => one.id === id)];
    draft.change((next) => {
      if (part) deletePart(next, part);
      else if (call) disconnect(next, call);
      else if (id.startsWith("zones.")) deleteZone(next, id);
      else if (id.startsWith("failures.")) remove(next, ["failures", id.slice("failures.".length)]);
    });
  }
  useShortcuts(draft, selection, select, deleteItem);

  const extent = (axis: "x" | "y") =>
    Math.max(...[...positions.values()].map((one) => one[axis])) -
    Math.min(...[...positions.values()].map((one) => one[axis]));
  const isFlat = extent("x") + CARD.width > 3 * (extent("y") + CARD.height);
  return (
    <>
      <Toolbar draft={draft} reference={reference} />
      <section className="palette" aria-label="Palette">
        {Object.entries(ICONS).map(([item, Icon]) => (
          <button
            type="button"
            key={item}
            className={`kind-${item}`}
            aria-label={`Add ${item}`}
            title="Drag onto the canvas, or click"
            {...draggable(item)}
            onClick={() => add(item as Item)}
          >
            <span className="icon">
              <Icon />
            </span>
            {item}
          </button>
        ))}
      </section>
      <section className={`drawing ${isStale ? "stale" : ""}`} aria-label="Canvas">
        <div className={`boards ${isFlat ? "stacked" : ""}`}>
          {draft.variants
            .filter((name) => name === variant || name === reference)
            .map((name) => {
              const isSelected = name === variant;
              const shown = isSelected ? outcome : referenceOutcome;
              const activate = (id: string) => {
                if (!isSelected) page.change(`variant ${name}`, (state) => (state.variant = name));
                select(id);
              };
              return (
                <div className="board" key={`${name} ${Boolean(reference)}`}>
                  {reference && (
                    <button type="button" className="caption" aria-current={isSelected} onClick={() => activate("")}>
                      <b>{name}</b> <span>{shown?.result.answer.text}</span> <small>{shown?.result.answer.aside}</small>
                    </button>
                  )}
                  <ReactFlowProvider>
                    <Board
                      page={page}
                      design={draft.design(name)}
                      isReference={!isSelected}
                      change={isSelected ? (mutate) => draft.change(mutate) : undefined}
                      variant={name}
                      automatic={automatic(name)}
                      outcome={shown}
                      comparedWith={isSelected && reference ? draft.design(reference) : undefined}
                      control={control}
                      selection={isSelected ? selection : ""}
                      select={activate}
                      drop={drop}
                    />
                  </ReactFlowProvider>
                </div>
              );
            })}
        </div>
        <Banners draft={draft} showText={() => setTab("YAML")} />
      </section>
      <SideTabs page={page} names={TABS} tab={tab} setTab={setTab} />
      {tab === "Settings" && (
        <section className="side inspector" aria-label="Settings">
          <Inspector
            draft={draft}
            selection={selection}
            select={select}
            deleteSelection={() => deleteItem(selection)}
          />
        </section>
      )}
      {tab === "YAML" && (
        <section className="side" id="editor" aria-label="Scenario editor">
          <TextPane draft={draft} close={showSettings} />
        </section>
      )}
      <Timeline
        draft={draft}
        outcome={outcome}
        duration_s={duration_s}
        target={selectedZone ? `zone ${selectedZone}` : target?.name}
        selection={selection}
        select={select}
        add={inject}
      />
    </>
  );
}

function useShortcuts(draft: Draft, selection: string, select: (id: string) => void, deleteItem: (id: string) => void) {
  const onKeyDown = useEffectEvent((event: KeyboardEvent) => {
    const target = event.target as HTMLElement;
    if (target.closest("dialog, .menu fieldset")) return;
    const focused = target.matches(".opener")
      ? undefined
      : target.closest<HTMLElement>("#selected [data-id], .fault-bar")?.dataset.id;
    const focus = (selector: string) => document.querySelector<HTMLElement>(selector)?.focus();
    if (event.key === "s" && (event.ctrlKey || event.metaKey)) {
      target.blur(); // commits what was typed
      draft.canSave ? draft.save() : download(draft);
    } else if (event.key === "Escape" && target.closest(".inspector")) {
      setTimeout(() => focus("#selected .selected, .fault-bar[aria-current=true]"));
    } else if (!focused && !target.matches("body, .palette button")) return;
    else if (event.key === "Delete" || event.key === "Backspace") deleteItem(focused ?? selection);
    else if (event.key === "Enter" && focused === selection) focus(".inspector :is(input, select)");
    else if (event.key === "Enter" && focused) select(focused);
    else return event.key === "Escape" && select("");
    event.preventDefault();
    if (event.key === "Enter") event.stopPropagation();
  });
  useEffect(() => {
    const listener = (event: KeyboardEvent) => onKeyDown(event);
    addEventListener("keydown", listener, true);
    return () => removeEventListener("keydown", listener, true);
  }, []);
}
