// The measurements that the canvas shows at one time of a run.

import { createContext } from "react";
import type { CallFlow, Interval, Outage, Result } from "../../data/protocol";
import { partsOfColumn as partsOf } from "../../state/view";
import type { Outcome } from "../hooks";
import { naturalOrder } from "../inside/instances";
import { activeNotes, namesIn, noteOn, sharesOf } from "../machines/readings";
import type { Part } from "../model/graph";

export type Readings = ReturnType<typeof readingsAt>;
export const ReadingsContext = createContext<Readings | undefined>(undefined);

const IDLE = 0.02;
const total = (values: number[]) => values.reduce((sum, value) => sum + value, 0);
/** A retry can begin in a later window than its call, so the ratio of a single window would be noisy. */
const ATTEMPT_WINDOWS = 5;

/** Return the attempts per call in the windows up to `index`, or in the whole run if it has no series of attempts. */
function attemptsPerCall(flows: CallFlow[], index: number) {
  const recent = (series: number[]) => total(series.slice(Math.max(index + 1 - ATTEMPT_WINDOWS, 0), index + 1));
  const hasSeries = flows.some(({ attempts }) => attempts);
  const attempts = total(flows.map((one) => (hasSeries ? recent(one.attempts ?? one.calls) : one.tries)));
  const calls = total(flows.map((one) => (hasSeries ? recent(one.calls) : total(one.calls))));
  return calls ? attempts / calls : 0;
}

/** `compared` are the results that share the scale of the backlogs. */
export function readingsAt({ result, structure }: Outcome, time_s: number, compared: (Result | null)[]) {
  const { starts_s, window_s, each } = result.course;
  const index = Math.max(
    0,
    starts_s.findLastIndex((start_s) => start_s <= time_s),
  );
  const isNow = ([, from_s, to_s]: Outage<string>) => time_s >= from_s && time_s < to_s;
  const isRunningJob = ({ kind, from_s, to_s }: Interval) => kind === "job" && time_s >= from_s && time_s < to_s;
  const states = new Map([
    ...result.hurt_instances.filter(isNow).map(([name]) => [name, "degraded"] as const),
    ...result.out.filter(isNow).map(([name, , , why]) => [name, why === "off" ? "off" : "down"] as const),
  ]);
  const servers = new Map(
    structure.columns
      .flatMap(({ name }) => partsOf(name))
      .map((name) => [name, { utilization: 0, queued: 0, present: 0, instances: [] as string[] }]),
  );
  structure.cells.forEach(({ column, instances }, cell) => {
    const { name, helpers = [] } = structure.columns[column];
    for (const total of partsOf(name).map((part) => servers.get(part)!)) {
      total.utilization = Math.max(total.utilization, result.cells.busy[cell]?.[index] ?? 0);
      total.queued += result.cells.waiting[cell]?.[index] ?? 0;
      total.present += result.cells.present[cell]?.[index] ?? 0;
      total.instances.push(...instances.filter((one) => !helpers.includes(one) && states.get(one) !== "off"));
    }
  });

  function flow(from: Part, to?: Part) {
    const flows = result.flows.filter(
      (one) =>
        partsOf(one.from).includes(from.name) &&
        one.by_source === (from.kind === "users") &&
        (!to || partsOf(one.to).includes(to.name)),
    );
    const sum = (key: "calls" | "failed" | "hits") => flows.reduce((total, one) => total + (one[key]?.[index] ?? 0), 0);
    if (!flows.length) return undefined;
    const calls = to ? sum("calls") - sum("hits") : (each[from.name]?.[index] ?? 0);
    const ended = total(flows.map((one) => (one.ended ?? one.calls)[index] ?? 0));
    return {
      tries: attemptsPerCall(flows, index),
      rate: calls / window_s,
      cached: sum("hits") / Math.max(sum("calls"), 1),
      failing: sum("failed") / Math.max(ended, 1),
    };
  }

  /** Return whether a scheduled job is running, or a service has work in progress. Its calls may then be long. */
  function isRunning({ name, kind }: Part) {
    if (kind !== "users") return (servers.get(name)?.present ?? 0) >= 0.5 && result.shaded.some(isRunningJob);
    return result.shaded.some((band) => band.name === name && isRunningJob(band));
  }

  /** Return whether a service has requests in progress in this run, but hardly ever uses its CPU. */
  function onlyWaits({ name }: Part) {
    const own = [...structure.cells.keys()].filter(
      (cell) => structure.columns[structure.cells[cell].column].name === name,
    );
    const reaches = (series: number[][], least: number) =>
      own.some((cell) => series[cell]?.some((value) => value >= least));
    return !reaches(result.cells.busy, IDLE) && reaches(result.cells.present, 0.5);
  }

  /** Return the means of an instance. Those that share a cell are averaged. */
  function instance(cell: number) {
    const { busy, waiting, present } = result.cells;
    const [utilization, queued, all] = [busy, waiting, present].map((series) => series[cell]?.[index] ?? 0);
    const count = structure.cells[cell]?.instances.filter((name) => states.get(name) !== "off").length || 1;
    return { utilization, queued: queued / count, served: Math.max(all - queued, 0) / count };
  }

  function backlog(part: Part) {
    const own = result.cells.present.filter(
      (_, cell) => structure.columns[structure.cells[cell]?.column]?.name === part.name,
    );
    return starts_s.map((_, window) => own.reduce((sum, series) => sum + (series[window] ?? 0), 0));
  }

  /** Return the ratio at this time as in its chart, which is null without lookups, or else the mean of the run. */
  function hitRatio(part: Part) {
    const own = (result.caches ?? []).filter(([name]) => partsOf(name).includes(part.name));
    const sum = (column: 1 | 2) => own.reduce((total, counts) => total + counts[column], 0);
    if ((part.kind !== "cache" && part.role !== "cdn") || !sum(2)) return undefined;
    if (servers.get(part.name)?.instances.every((name) => states.get(name) === "down")) return { ratio: 0 };
    const chart = result.charts?.find(({ title }) => title === `Hit ratio of ${part.name}`);
    return chart ? { ratio: chart.values[index] } : { ratio: sum(1) / sum(2), isMean: true };
  }

  /** Return the policies by which a service is called, and the shares of its tiles in the view of machines. */
  function balancing({ name, kind }: Part) {
    const own = (structure.balancers ?? []).filter(([, , callee]) => callee === name && kind === "service");
    const tiles = own.length
      ? (structure.machines?.parts ?? []).filter((one) => namesIn(one, "service")[0] === name)
      : [];
    const shares = tiles
      .map((tile) => ({ name: namesIn(tile, "instance")[0], percents: sharesOf(tile, result, index) }))
      .filter((tile) => tile.percents.length && (tile.percents.length > 1 || states.get(tile.name) !== "off"))
      .sort((a, b) => naturalOrder(a.name, b.name));
    return { policies: [...new Set(own.map(([, , , policy]) => policy))], shares };
  }

  const notes = activeNotes(result, time_s);
  const staleNotes = notes.filter(({ note }) => note.tone === "stale");

  /** Return the note of a caller that lists a server which cannot answer. */
  function staleList({ name, kind }: Part) {
    const instances = (staleNotes.length && servers.get(name)?.instances) || [];
    return noteOn(kind === "users" ? [`clients ${name}`] : instances.map((one) => `instance ${one}`), staleNotes);
  }

  return {
    window: index,
    balancing,
    staleList,
    /** Return the note on a zone or a link, given as subjects such as `zone a`. */
    noteOn: (...subjects: string[]) => noteOn(subjects, notes),
    backlog,
    backlogScale: (part: Part) => Math.max(10, ...compared.map((one) => one?.peak_backlogs?.[part.name] ?? 0)),
    hitRatio,
    instance,
    isRunning,
    onlyWaits,
    servers,
    states,
    flow,
    cause: result.cause?.is_trouble || result.cause?.is_confirmed ? result.cause : null,
  };
}
