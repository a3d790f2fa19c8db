// The charts of one part, from the time series of the displayed run.

import { meterSeries } from "../canvas/machines/readings";
import type { DesignChart, Result, Structure } from "../data/protocol";
import type { SelectedPart } from "../state/page";
import { partsOfColumn } from "../state/view";

const total = (values: number[]) => values.reduce((sum, value) => sum + value, 0);

/** Charts that would show nothing but 0 are left out. */
export function partCharts({ name, isSource, isResource }: SelectedPart, result: Result, structure: Structure) {
  if (isResource) return resourceCharts(name, result, structure);
  const { cells, columns } = structure;
  const { starts_s, window_s, each } = result.course;
  const isOwn = (column: string) => partsOfColumn(column).includes(name);
  const chart = (title: string, unit: DesignChart["unit"], value: (window: number) => number | null): DesignChart => ({
    title,
    unit,
    values: starts_s.map((_, window) => value(window)),
  });
  const flows = result.flows.filter((flow) => (isSource ? flow.by_source && flow.from === name : isOwn(flow.to)));
  const count = (key: "calls" | "failed" | "hits", window: number) =>
    total(flows.map((one) => one[key]?.[window] ?? 0));
  const failed = chart("Failed calls per second", "count", (window) => count("failed", window) / window_s);
  const designed = (result.charts ?? []).filter(({ title }) => title.split(/[ .,]+/).includes(name));
  if (isSource) {
    const sent = chart("Requests per second", "count", (window) => (each[name]?.[window] ?? 0) / window_s);
    return [sent, ...[{ ...failed, title: "Failed requests per second" }, ...designed].filter(hasValues)];
  }

  const own = [...cells.keys()].filter((cell) => isOwn(columns[cells[cell].column].name));
  const ofCells = (key: keyof Result["cells"], window: number) =>
    own.map((cell) => result.cells[key][cell]?.[window] ?? 0);
  const isQueue = columns.some((column) => column.name === name && column.kind === "queue");
  const charts = [
    chart("Utilization, busiest instance", "share", (window) => Math.max(0, ...ofCells("busy", window))),
    chart("Mean latency", "time", (window) => result.latencies_s?.[name]?.[window] ?? null),
    chart("Calls per second", "count", (window) => (count("calls", window) - count("hits", window)) / window_s),
    failed,
    ...(isQueue
      ? []
      : [chart("Requests in progress or queued", "count", (window) => total(ofCells("present", window)))]),
    ...designed,
  ];
  return charts.filter(hasValues);
}

function resourceCharts(name: string, result: Result, { machines }: Structure): DesignChart[] {
  const [part, series = []] =
    (machines && [...meterSeries(machines, result.machines)].find(([one]) => one.name === name)) ?? [];
  return series.map((percents, index) => ({
    title: part!.meters[index].title,
    unit: "share",
    values: result.course.starts_s.map((_, window) => (percents[window] ?? 0) / 100),
  }));
}

const hasValues = ({ values }: DesignChart) => values.some(Boolean);
