// How a part, a zone and a connection look.

import {
  BaseEdge,
  type Edge,
  type EdgeProps,
  Handle,
  type Node,
  type NodeProps,
  NodeResizer,
  Position,
} from "@xyflow/react";
import {
  BookMarked,
  Cloud,
  Columns3,
  Database,
  Globe,
  HardDrive,
  Layers,
  Maximize2,
  Minimize2,
  Minus,
  Plus,
  Server,
  Split,
  SquareDashed,
  Users,
  Zap,
} from "lucide-react";
import { createContext, useContext } from "react";
import { briefRate, number } from "../../common/drawing";
import { partsOfColumn } from "../../state/view";
import type { Connection, Part } from "../model/graph";
import type { linksOf } from "../model/machines";
import { regionOfZone } from "../model/regions";
import { CARD, type Frame } from "../model/zones";
import { Balancing } from "./balancing";
import type { Fold } from "./folding";
import { arrowhead, pathOf } from "./geometry";
import { ReadingsContext } from "./readings";
import type { Route } from "./routing";

export const ICONS = {
  users: Users,
  cdn: Cloud,
  balancer: Split,
  service: Server,
  database: Database,
  shards: Columns3,
  cache: Zap,
  queue: Layers,
  registry: BookMarked,
  machine: HardDrive,
  zone: SquareDashed,
  region: Globe,
};

export type PartNode = Node<
  { part: Part; summary: string; isPartial: boolean; isChanged: boolean; isOpen: boolean; fold?: Fold },
  "part"
>;
export type ZoneNode = Node<
  { name: string; links: ReturnType<typeof linksOf>; resize: (frame: Frame) => void },
  "zone"
>;
export type CallEdge = Edge<{ connection: Connection; note: string; route: Route; isOpen: boolean }, "call">;

/** Opens or closes a part, or with `fold` its group. */
export const ToggleContext = createContext((_part: Part, _fold?: Fold) => {});

const MAX_DOTS = 6;
const FAILING = 0.02;
const percent = (share: number) => `${Math.round(100 * share)} %`;

export function PartCard({
  data: { part, summary, isPartial, isChanged, isOpen, fold },
  height = 0,
}: NodeProps<PartNode>) {
  const readings = useContext(ReadingsContext);
  const cause = readings?.cause;
  const isCulprit =
    part.kind !== "users" && cause?.is_confirmed && cause.culprits.flatMap(partsOfColumn).includes(part.name);
  const Icon = ICONS[part.role ?? part.kind];
  const zones = part.zones.join(", ");
  const stale = readings?.staleList(part);
  return (
    <div
      className={`card kind-${part.kind} ${isCulprit ? "culprit" : ""} ${isOpen ? "open" : ""} ${fold?.more ? "group" : ""}`}
    >
      <Handle type="target" position={Position.Left} isConnectableStart={false} />
      <span className="icon">
        <Icon />
      </span>
      <b>{part.name}</b>
      <small className={isPartial ? "essential" : ""}>{summary}</small>
      {!isOpen && !fold?.more && (part.kind === "users" ? <Traffic part={part} /> : <Load part={part} />)}
      {!isOpen && height > CARD.height && <Balancing part={part} />}
      {readings && part.kind !== "users" && !fold?.more && <Opener part={part} isOpen={isOpen} />}
      {fold && <Opener part={part} isOpen={!fold.more} fold={fold} />}
      <span className="badges">
        {isCulprit && <span className="cause">cause</span>}
        {stale && (
          <span className="stale" title={stale.text}>
            {stale.word}
          </span>
        )}
        {isChanged && <span className="changed">changed</span>}
        {part.regions.map(({ name, number }) => (
          <span
            key={name}
            className={`region topic-${number % 4}`}
            title={`Region ${name}${zones && `. Zones: ${zones}`}`}
          >
            {name}
          </span>
        ))}
        {!part.regions.length && zones && zones !== "default" && (
          <span title={`Zones: ${zones}`}>
            {part.zones.length > 1 ? `${part.zones.length} zones` : (regionOfZone(zones)?.city ?? `zone ${zones}`)}
          </span>
        )}
      </span>
      <Handle type="source" position={Position.Right} title="Drag to another part to connect them" />
    </div>
  );
}

function Opener({ part, isOpen, fold }: { part: Part; isOpen: boolean; fold?: Fold }) {
  const toggle = useContext(ToggleContext);
  const verbs = fold ? ["Expand the group of", "Collapse the group of"] : ["Look inside", "Close"];
  const Icon = (fold ? [Plus, Minus] : [Maximize2, Minimize2])[Number(isOpen)];
  const label = `${verbs[Number(isOpen)]} ${part.name}`;
  return (
    <button
      type="button"
      className={`opener nodrag nopan nokey ${fold ? "folder" : ""}`}
      title={label}
      aria-label={label}
      onDoubleClick={(event) => event.stopPropagation()}
      onClick={(event) => {
        event.stopPropagation(); // it does not select the part
        toggle(part, fold);
      }}
    >
      <Icon />
    </button>
  );
}

function Traffic({ part }: { part: Part }) {
  const readings = useContext(ReadingsContext);
  const flow = readings?.flow(part);
  if (!flow) return null;
  return (
    <span className="reading">
      {readings?.isRunning(part) ? "running" : `${briefRate(flow.rate)}/s`}
      {flow.failing >= FAILING && <span className="alert">{percent(flow.failing)} fail</span>}
    </span>
  );
}

function Load({ part }: { part: Part }) {
  const readings = useContext(ReadingsContext);
  const load = readings?.servers.get(part.name);
  if (!readings || !load) return null;
  const { utilization, queued, present, instances } = load;
  const running = instances.filter((name) => readings.states.get(name) !== "down").length;
  const up = `${running}/${instances.length} up`;
  const count = instances.length < 100 ? up : `${running} up`; // the summary has the total
  const hits = readings.hitRatio(part);
  const share = hits ? hits.ratio : utilization;
  const onlyWaits = part.kind === "service" && !hits && readings.onlyWaits(part);
  const level = utilization > 0.9 ? "saturated" : utilization > 0.7 ? "high" : "";
  return (
    <span className="reading">
      <span className="instances" role="img" title={up} aria-label={up}>
        {instances.length > MAX_DOTS
          ? count
          : instances.map((name) => <i key={name} className={readings.states.get(name)} />)}
      </span>
      {part.kind === "queue" ? (
        <Backlog series={readings.backlog(part)} window={readings.window} scale={readings.backlogScale(part)} />
      ) : (
        <>
          {queued >= 0.5 && (
            <span className="queued">
              <i style={{ width: 5 * Math.min(Math.ceil(Math.log2(queued + 1)), 9) }} />
              {briefRate(Math.round(queued))} queued
            </span>
          )}
          {onlyWaits ? (
            <span className="utilization" title="Its requests wait for calls or I/O, and use almost no CPU">
              {briefRate(Math.round(Math.max(present - queued, 0)))} <small className="essential">in progress</small>
            </span>
          ) : (
            <>
              <span className={`meter ${hits === undefined ? level : hits.isMean ? "mean" : "hits"}`}>
                <i style={{ width: `${100 * (share ?? 0)}%` }} />
              </span>
              <span
                className="utilization"
                title={
                  hits === undefined
                    ? "Utilization of its busiest instance"
                    : `Hit ratio ${hits.isMean ? "of the whole run" : "at this time"}`
                }
              >
                <small className={hits === undefined ? "" : "essential"}>
                  {hits === undefined
                    ? part.kind === "service"
                      ? "CPU"
                      : "busy"
                    : hits.isMean
                      ? "avg hits"
                      : "hits"}{" "}
                </small>
                {share === null ? "–" : percent(share)}
              </span>
            </>
          )}
        </>
      )}
    </span>
  );
}

/** The messages that are not handled yet, beside their number over the whole run. */
function Backlog({ series, window, scale }: { series: number[]; window: number; scale: number }) {
  const queued = series[window] ?? 0;
  const most = Math.max(...series, scale);
  const points = series.map((value, index) => `${index},${0.95 - (0.95 * value) / most}`);
  return (
    <>
      <svg
        className="backlog"
        viewBox={`0 0 ${Math.max(series.length - 1, 1)} 1`}
        preserveAspectRatio="none"
        role="img"
      >
        <title>{`Backlog over the run: at most ${Math.round(Math.max(...series, 0))}`}</title>
        <polygon points={`0,1 ${points.join(" ")} ${series.length},1`} />
      </svg>
      <span className="utilization">
        <small className="essential">backlog </small>
        {briefRate(Math.round(queued))}
      </span>
    </>
  );
}

export function ZoneFrame({ data, selected }: NodeProps<ZoneNode>) {
  const { name, links } = data;
  const readings = useContext(ReadingsContext);
  const isDown = readings?.noteOn(`zone ${name}`)?.word === "down"; // network faults have fences
  return (
    <>
      <NodeResizer
        isVisible={selected}
        minWidth={CARD.width}
        minHeight={CARD.height}
        onResizeEnd={(_, frame) => data.resize(frame)}
      />
      <span className={`zone-name ${isDown ? "down" : ""}`}>
        {regionOfZone(name)?.city ?? `Zone ${name}`}
        {isDown && " is down"}
      </span>
      <span className="zone-links">
        {links.map(({ other, text }) => {
          const note = readings?.noteOn(`link ${name} → ${other}`, `link ${other} → ${name}`);
          return (
            <span key={other} className={note ? "noted" : ""} title={note?.text}>
              link to {regionOfZone(other)?.city ?? other}
              {[text, note?.word].map((word) => word && `, ${word}`)}
            </span>
          );
        })}
      </span>
    </>
  );
}

export function CallArrow({ data }: EdgeProps<CallEdge>) {
  const {
    connection: { from, to },
    note,
    route: { points, label, isCrowded },
    isOpen,
  } = data!;
  const readings = useContext(ReadingsContext);
  const flow = readings?.flow(from, to);
  if (isOpen && from === to) return null;
  // From two attempts on, the decimal of a few windows is mostly noise, and could exceed the limit on attempts.
  const factor = (tries: number) => (tries < 2 ? number(tries, 2) : Math.round(tries));
  const hits = from.role && flow?.cached;
  const policy = flow && flow.tries >= 1.15 ? `×${factor(flow.tries)}` : hits ? `${percent(hits)} cached` : note;
  const classes = [
    readings?.cause?.chain.some((name, index, chain) => name === from.name && chain[index + 1] === to.name) && "chain",
    isOpen && "opened",
    isCrowded && "crowded",
    flow && flow.failing >= FAILING && "failing",
    (from.kind === "queue" || to.kind === "queue") && "asynchronous",
  ];
  return (
    <g className={["arrow", ...classes].filter(Boolean).join(" ")}>
      <BaseEdge path={pathOf(points)} interactionWidth={22} />
      <path className="arrowhead" d={arrowhead(points, 12)} />
      {flow && (flow.rate > 0 || !readings?.isRunning(from)) && (
        <text x={label.x} y={label.y - 6}>
          {briefRate(flow.rate)}/s
        </text>
      )}
      {policy && (
        <text className="policy" x={label.x} y={label.y + 15}>
          {policy}
        </text>
      )}
    </g>
  );
}
