// The picture without the editing tools, for reports and for stored runs.

import { ReactFlowProvider } from "@xyflow/react";
import { useEffect, useId, useMemo, useState } from "react";
import type { Drawing, MachinePart } from "../data/protocol";
import type { Page } from "../state/page";
import { Board } from "./board/board";
import { useOutcome, usePage, useSize } from "./hooks";
import { SpaceTime } from "./inside/space-time";
import type { PressTile } from "./inside/tiles";
import { MachineBoard } from "./machines/machine-board";
import { asResource } from "./machines/readings";
import { ViewChoice } from "./machines/view-choice";
import { asSelected, graphOf } from "./model/graph";
import { idOf } from "./model/machines";
import { equal } from "./model/tree";
import { SideTabs, useSideTab } from "./panels/side-tabs";
import { Playback } from "./playback/playback";
import { FixedBars, inLanes, Track } from "./playback/track";

const MANY_PARTS = 14; // from this size on, the side panel of a report starts closed
const DOUBLE_CLICK_MS = 300; // opening the side panel earlier would move the part away before the second click
const LAB_TABS = ["Drawing", "Messages"] as const;
export type LabTab = (typeof LAB_TABS)[number];

interface Props {
  page: Page;
  drawing: Drawing;
  hasControls?: boolean;
  press?: PressTile;
  /** Whether a click on a part shows its charts. */
  isSelectable?: boolean;
}

export function Viewer({ page, drawing, hasControls = true, press, isSelectable }: Props) {
  const variant = usePage(page, () => page.state.variant);
  const design = useMemo(() => ({ ...new Map(drawing.variants).get(variant), ...drawing.common }), [drawing, variant]);
  const parts = useMemo(() => graphOf(design).parts, [design]);
  const shown = usePage(page, () => page.part);
  const selection = parts.find((part) => shown && equal(asSelected(part), shown))?.id;
  const select = (id: string) => page.selectPart(asSelected(parts.find((part) => part.id === id)));
  const outcome = useOutcome(page);
  const picture = usePage(page, () => page.structure?.machines);
  const showsMachines = usePage(page, () => page.shown === "machines") && Boolean(picture);
  const selectBox = (box?: MachinePart) =>
    box?.meters.length ? page.selectPart(asResource(box)) : select(box ? idOf(design, box) : "");
  const duration_s = outcome ? page.clock.end_s : 0;
  const [track, size] = useSize();
  const bars = inLanes([], outcome?.result.shaded ?? [], duration_s, size?.width);
  return (
    <>
      <section className="drawing" aria-label="Canvas">
        <div className="boards">
          <div className="board">
            {hasControls && picture && <ViewChoice page={page} />}
            <ReactFlowProvider key={`${variant} ${showsMachines}`}>
              {showsMachines ? (
                <MachineBoard
                  page={page}
                  variant={variant}
                  picture={picture}
                  outcome={outcome}
                  isStill={!hasControls}
                  isEmbedded
                  isSelected={({ name }) => Boolean(shown?.isResource) && name === shown?.name}
                  select={isSelectable ? selectBox : undefined}
                />
              ) : (
                <Board
                  page={page}
                  variant={variant}
                  design={design}
                  outcome={outcome}
                  press={press}
                  isStill={!hasControls}
                  isEmbedded
                  selection={selection}
                  select={isSelectable ? select : undefined}
                />
              )}
            </ReactFlowProvider>
          </div>
        </div>
      </section>
      {hasControls && outcome && (
        <section className="timeline" aria-label="Timeline">
          <Playback page={page} />
          <Track ref={track} page={page} outcome={outcome} duration_s={duration_s} bars={bars}>
            <FixedBars bars={bars} duration_s={duration_s} />
          </Track>
        </section>
      )}
    </>
  );
}

/** The picture of a lab. The space-time diagram can take the place of the drawing. */
export function LabViewer({ page, drawing, firstTab }: Props & { firstTab: LabTab }) {
  const [tab, setTab] = useState(firstTab);
  const outcome = useOutcome(page);
  return (
    <>
      <div className="tabs">
        {LAB_TABS.map((name) => (
          <button
            type="button"
            key={name}
            aria-expanded={name === tab}
            disabled={!outcome}
            onClick={() => setTab(name)}
          >
            {name}
          </button>
        ))}
      </div>
      <Viewer page={page} drawing={drawing} />
      {tab === "Messages" && outcome && <SpaceTime page={page} />}
    </>
  );
}

/** The services and calls of each variant, without results. */
export function Designs({ page, drawing }: Props) {
  const id = useId();
  const designs = useMemo(
    () => drawing.variants.map(([name, own]) => [name, { ...own, ...drawing.common }] as const),
    [drawing],
  );
  return (
    <section className="drawing" aria-label="The designs">
      <div className="boards stacked">
        {designs.map(([name, design], index) => (
          <div className="board" key={name}>
            <b className="caption">{name}</b>
            <ReactFlowProvider>
              <Board id={`${id}${index}`} page={page} variant={name} design={design} isReference isStill isEmbedded />
            </ReactFlowProvider>
          </div>
        ))}
      </div>
    </section>
  );
}

export function ReportViewer({ page, drawing }: Props) {
  const [tab, setTab] = useSideTab(page, graphOf(drawing.variants[0][1]).parts.length < MANY_PARTS ? "Charts" : "");
  const part = usePage(page, () => page.part);
  useEffect(() => {
    if (!part) return;
    const timer = setTimeout(() => page.inside.open.size || setTab("Charts"), DOUBLE_CLICK_MS);
    return () => clearTimeout(timer);
  }, [page, part, setTab]);
  const isPredicting = usePage(page, () => page.isPredicting);
  if (isPredicting && drawing.variants.length === 2) return <Designs page={page} drawing={drawing} />;
  return (
    <>
      <Viewer page={page} drawing={drawing} isSelectable />
      <SideTabs page={page} tab={tab} setTab={setTab} />
    </>
  );
}
