// Arranges the canvas: palette, drawings, timeline and side panel. It holds the selection.

import { ReactFlowProvider } from "@xyflow/react";
import { useCallback, useLayoutEffect, useMemo, useState, useSyncExternalStore } from "react";
import type { MachinePart } from "../data/protocol";
import { Board } from "./board/board";
import { isFoldable } from "./board/folding";
import { freePosition, positionsOf } from "./board/layout";
import { ICONS } from "./board/shapes";
import type { Draft } from "./draft";
import { useOutcome, usePage, usePointedControl, useReference } from "./hooks";
import { MachineBoard } from "./machines/machine-board";
import { asResource, namesIn } from "./machines/readings";
import { ViewChoice } from "./machines/view-choice";
import { nextFramePosition } from "./model/cards";
import { type Clipping, copyParts, pasteParts } from "./model/clipboard";
import { deleteItems } from "./model/deletion";
import { FAULTS, type FaultKind, parseSeconds } from "./model/faults";
import { asSelected, graphOf } from "./model/graph";
import { addLink, addMachine, groupIn, idOf, toggleHost, zonesIn } from "./model/machines";
import { changePlacement } from "./model/refusals";
import { at, equal, LAYOUT, put } from "./model/tree";
import { CARD, COLUMN, framesOf, hostCount, NEW_FRAME, type Point, setZones } from "./model/zones";
import { Banners } from "./panels/banners";
import { Inspector } from "./panels/inspector";
import { addItem, type Item, isFrame, isProxy, Palette } from "./panels/palette";
import { SideTabs, useSideTab } from "./panels/side-tabs";
import { TextPane } from "./panels/text-pane";
import { snapTime, Timeline } from "./panels/timeline";
import { Toolbar } from "./panels/toolbar";
import { useShortcuts } from "./shortcuts";
import { nameOf, strike, type Target, targetOfBox, targetOfSelection } from "./targets";

let clipboard: Clipping = []; // it outlives a drawing, so that parts can be copied to another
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
  const [group, setGroup] = useState<string[]>([]);
  const selection = group.at(-1) ?? "";
  const [tab, setTab] = useSideTab(page, !draft.isValid ? "Settings" : graph.parts.length < MANY_PARTS ? "Charts" : "");
  const showSettings = useCallback(() => setTab("Settings"), []);
  const control = usePointedControl();
  const isStale = usePage(page, () => !page.isAnswered) || !draft.isValid || !draft.isRunning;
  const outcome = useOutcome(page, draft.isBlank);
  const reference = usePage(page, () =>
    page.reference !== variant && draft.variants.includes(page.reference ?? "") ? page.reference : null,
  );
  const compared = useReference(page, reference);
  const duration_s = outcome?.structure.duration_s || parseSeconds(at(design.run, "duration")) || 60;
  const servers = graph.parts.filter(({ kind }) => kind !== "users");
  const selectedPart = graph.parts.find(({ id }) => id === selection);
  // A copy of a variant starts with the same picture.
  if (reference && !automatic(variant).size && equal(draft.design(reference).services, design.services))
    for (const entry of automatic(reference)) automatic(variant).set(...entry);
  const positions = isFoldable(graph) ? new Map<string, Point>() : positionsOf(design, graph, automatic(variant));
  const selectedZone = selection.match(/^zones\.(.*)/)?.[1];
  const showsMachines = usePage(page, () => page.shown === "machines");
  const picture = usePage(page, () => (draft.isBlank ? draft.version.machines : page.structure?.machines));
  const [clicked, setClicked] = useState<MachinePart>();
  const selectedBox = showsMachines && clicked && idOf(design, clicked) === selection ? clicked : undefined;
  const target =
    selectedBox && selectedBox.kind !== "clients"
      ? targetOfBox(design, picture, selectedBox)
      : targetOfSelection(design, selection);
  const resource = [selectedBox, ...(picture?.parts ?? [])].find(
    (box) => box?.meters.length && (box === selectedBox || (zonesIn(selection) && idOf(design, box) === selection)),
  );

  function select(id: string) {
    setGroup(id ? [id] : []);
    setClicked(undefined);
    // While a part's charts are shown, a click on another part shows its charts too.
    const part = page.part && tab === "Charts" ? graph.parts.find((one) => one.id === id) : undefined;
    page.selectPart(asSelected(part));
    if (id && !part && tab !== "YAML") showSettings();
  }

  // A machine or a link without settings of its own goes straight to its charts.
  function selectBox(box?: MachinePart) {
    const [id, keepsCharts] = [box ? idOf(design, box) : "", page.part && tab === "Charts"];
    select(id);
    setClicked(box);
    if (!box?.meters.length || (id && !keepsCharts)) return;
    page.selectPart(asResource(box));
    setTab("Charts");
  }

  function showCharts() {
    page.selectPart(resource ? asResource(resource) : asSelected(selectedPart));
    setTab("Charts");
  }

  // Without a position, an item goes into the column where its kind usually is. `hosts` is a node group for it.
  function add(item: Item, centre?: Point, zone?: string, hosts?: string) {
    if (item === "machine") {
      page.show("machines");
      return draft.change((next) => select(addMachine(next, zone ?? selectedZone ?? framesOf(design)[0]?.name)));
    }
    const size = isFrame(item) ? NEW_FRAME : CARD;
    const isFirst = item === "users" || item === "registry";
    const anchors = graph.parts.filter(
      ({ kind }) => kind === "users" || (!isFirst && !isProxy(item) && kind === "service"),
    );
    const anchor = positions.get((anchors.find(({ id }) => id === selection) ?? anchors.at(-1))?.id ?? "") ?? {
      x: 60,
      y: 120,
    };
    const position = centre
      ? { x: 10 * Math.round((centre.x - size.width / 2) / 10), y: centre.y - size.height / 2 }
      : isFrame(item) && showsMachines
        ? nextFramePosition(design, [...positions.values()])
        : freePosition({ x: anchor.x + (isFirst ? 0 : COLUMN), y: anchor.y, ...size }, design, positions);
    const makesRoom = isProxy(item) && !centre && !framesOf(design).length;
    draft.change((next) => {
      for (const [id, { x, y }] of makesRoom ? positions : [])
        if (x > anchor.x) put(next, [LAYOUT, id], [x + COLUMN, y]);
      const id = addItem(next, item, makesRoom ? { x: anchor.x + COLUMN, y: anchor.y } : position);
      const part = graphOf(next).parts.find((one) => one.id === id);
      if (part && hosts && part.kind !== "users") toggleHost(next, part, hosts);
      else if (part && zone && zone !== "default" && !centre) setZones(next, part, [zone]);
      select(id);
    });
    if (isProxy(item) && !servers.length) draft.say("It needs a service to call, so web was added behind it.", false);
  }

  function inject(kind: FaultKind, at_s = duration_s / 3, struck = target) {
    const [start_s, for_s] = [at_s, Math.min(duration_s / 6, duration_s - at_s)].map((time_s) =>
      snapTime(time_s, duration_s),
    );
    strike(draft, kind, struck, { at_s: start_s, for_s }, select);
    page.seek(start_s + for_s / 2);
  }

  function drop(item: string, centre: Point | undefined, on: Target) {
    if (Object.hasOwn(ICONS, item)) add(item as Item, centre, on.zone);
    else if (Object.hasOwn(FAULTS, item)) inject(item as FaultKind, undefined, on);
  }

  function dropOnBoxes(item: string, boxes: MachinePart[]) {
    const [machine, innermost] = [boxes.find(({ kind }) => kind === "machine"), boxes.at(-1)];
    const zone = boxes.find(({ kind }) => kind === "zone" || kind === "machine")?.zones[0];
    if (machine && Object.hasOwn(ICONS, item)) addToMachine(item as Item, machine, zone);
    else drop(item, undefined, { ...(innermost && targetOfBox(design, picture, innermost)), zone });
  }

  function addToMachine(item: Item, machine: MachinePart, zone?: string) {
    const hosts = groupIn(idOf(design, machine));
    add(item, undefined, zone, hosts);
    if (!hosts && !isFrame(item) && item !== "users" && item !== "machine")
      draft.say(
        `${machine.title} is reserved for one part, so the new part has its own. To share one, add a Machine.`,
        false,
      );
  }

  const withGroup = (id: string) => (group.includes(id) ? group : [id]);

  /** With the `box` of a machine, only that machine of a node group is deleted. */
  function deleteItem(chosen: string, box = selectedBox) {
    const ids = withGroup(chosen);
    const isAll = ids.length > 1 && graph.parts.every(({ id }) => ids.includes(id));
    if (ids.length > 1) select("");
    if (isAll) return draft.startNew();
    changePlacement(draft, (next) => {
      deleteItems(next, ids, box && namesIn(box, "node"));
      if (box) select(""); // another machine may get its name
    });
  }

  // An instance or a part's own host selects the whole part, which is more than the key points at.
  function deleteBox(name: string) {
    const box = picture?.parts.find((one) => one.name === name);
    const id = box ? idOf(design, box) : `zones.${name.slice("zone ".length)}`; // an empty zone is not in the picture
    const part = servers.find((one) => one.id === id);
    if (part && hostCount(part, at(design, ...part.settings)) > 1)
      draft.say(`${part.name} has several instances. Lower their number in its settings, or delete all of it there.`);
    else if (id) deleteItem(id, box);
    else draft.say("This has no settings of its own to delete.");
  }

  const copy = (id: string) => copyParts(design, withGroup(id), positions);
  function paste(copied: Clipping) {
    const bottom = Math.max(0, ...[...positions.values()].map(({ y }) => y + CARD.height));
    draft.change((next) => setGroup(pasteParts(next, copied, bottom)));
    (document.activeElement as HTMLElement | null)?.blur(); // the next key is for the copies
  }
  const commands = {
    a: () => setGroup(graph.parts.map(({ id }) => id)),
    c: (id: string) => (clipboard = copy(id)),
    d: (id: string) => paste(copy(id)),
    v: () => paste(clipboard),
  };
  useShortcuts(draft, selection, { select, deleteItem, deleteBox, commands });

  const extent = (axis: "x" | "y") =>
    Math.max(...[...positions.values()].map((one) => one[axis])) -
    Math.min(...[...positions.values()].map((one) => one[axis]));
  const isFlat =
    showsMachines && picture
      ? picture.width > 3 * picture.height
      : extent("x") + CARD.width > 3 * (extent("y") + CARD.height);
  return (
    <>
      <Toolbar draft={draft} reference={reference} />
      <Palette add={add} />
      <section className={`drawing ${isStale ? "stale" : ""}`} aria-label="Canvas">
        <div className={`boards ${isFlat ? "stacked" : ""}`}>
          {draft.variants
            .filter((name) => name === variant || name === reference)
            .map((name) => {
              const isSelected = name === variant;
              const shown = isSelected ? outcome : compared.outcome;
              const activate = (id: string) => {
                if (!isSelected) page.selectVariant(name);
                select(id);
              };
              return (
                <div className="board" key={`${name} ${Boolean(reference)}`}>
                  {reference && (
                    <button type="button" className="caption" aria-current={isSelected} onClick={() => activate("")}>
                      <b>{name}</b> <span>{shown?.result.answer.text}</span> <small>{shown?.result.answer.aside}</small>
                    </button>
                  )}
                  {isSelected && <ViewChoice page={page} />}
                  <ReactFlowProvider key={String(showsMachines)}>
                    {showsMachines ? (
                      <MachineBoard
                        page={page}
                        variant={name}
                        picture={isSelected ? picture : compared.machines}
                        outcome={shown}
                        zones={isSelected ? framesOf(design).map((frame) => frame.name) : []}
                        isSelected={(box) =>
                          isSelected &&
                          (selectedBox
                            ? box.name === selectedBox.name
                            : Boolean(selection) && box.kind !== "instance" && idOf(design, box) === selection)
                        }
                        select={isSelected ? selectBox : () => activate("")}
                        link={
                          isSelected ? (...zones) => draft.change((next) => select(addLink(next, zones))) : undefined
                        }
                        drop={isSelected ? dropOnBoxes : undefined}
                      />
                    ) : (
                      <Board
                        page={page}
                        design={draft.design(name)}
                        isReference={!isSelected}
                        change={isSelected ? (mutate) => changePlacement(draft, mutate) : undefined}
                        variant={name}
                        automatic={automatic(name)}
                        outcome={shown}
                        comparedWith={isSelected && reference ? draft.design(reference) : undefined}
                        control={control}
                        selection={isSelected ? selection : ""}
                        select={activate}
                        group={isSelected ? group : []}
                        setGroup={isSelected ? setGroup : undefined}
                        drop={drop}
                      />
                    )}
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
          {group.length > 1 ? (
            <>
              <h2 className="heading">{group.length} parts</h2>
              <div className="chips">
                <button type="button" onClick={() => commands.d(selection)}>
                  Duplicate
                </button>
                <button type="button" onClick={() => deleteItem(selection)}>
                  Delete
                </button>
              </div>
            </>
          ) : (
            <Inspector
              draft={draft}
              selection={selection}
              select={select}
              deleteSelection={() => deleteItem(selection)}
              showCharts={(selectedPart || resource) && outcome ? showCharts : undefined}
            />
          )}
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
        duration_s={outcome ? page.clock.end_s : duration_s}
        target={nameOf(target)}
        selection={selection}
        select={select}
        add={inject}
      />
    </>
  );
}
