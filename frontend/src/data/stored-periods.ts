// Computes the figures of a period from the sums that a report stores. The tables are those of `content/flow_table.py`.

import { number, seconds } from "../common/drawing";
import { groupBy } from "../common/lists";
import type { Period, Reply, StoredFlow, StoredPeriods, Table, Tables } from "./protocol";

const HEADERS = ["count\nper run", "failed", "late", "mean", "p50", "p99"];
const CAPTION = "A job's time counts from its request. A percentile is “no reply” if it falls among the failures.";
const PRECISION = "In a report, the percentiles of a period are accurate to about 3 %.";
const BUSY = 0.7;
const FEWEST_RESOURCES = 3;
const SLACK_S = 1e-6;

type Sum = (values: number[]) => number;

/** `states` has the label and the sums of each state to show, the selected one last. */
export function periodTables(states: [string, StoredPeriods][], period: Period): Reply<Partial<Tables>> {
  const own = states.at(-1)![1];
  const chosen = periodsWithin(own, period);
  if (!chosen.length)
    return { error: `Nothing of this period was measured. Measurements begin at ${number(own.edges_s[0])} s.` };
  const covered = [own.edges_s[chosen[0]], own.edges_s[chosen.at(-1)! + 1]];
  const isRounded = covered.some((time_s, end) => Math.abs(time_s - period[end]) > SLACK_S);
  const notes = isRounded
    ? [`These figures were measured from ${number(covered[0], 6)} s to ${number(covered[1], 6)} s.`]
    : [];
  return {
    tables: [flowTable(states, period), resourceTable(states, period)].filter(({ rows }) => rows.length),
    notes,
  };
}

// A stored period counts if its middle is selected, or else if it contains the selection.
function periodsWithin({ edges_s }: StoredPeriods, [from_s, to_s]: Period) {
  const all = [...edges_s.keys()].slice(0, -1);
  const middle = (index: number) => (edges_s[index] + edges_s[index + 1]) / 2;
  const inside = all.filter((index) => middle(index) >= from_s && middle(index) < to_s);
  return inside.length
    ? inside
    : all.filter((index) => edges_s[index] < to_s && edges_s[index + 1] > from_s).slice(0, 1);
}

const sumOver =
  (chosen: number[]): Sum =>
  (values) =>
    chosen.reduce((sum, index) => sum + (values[index] ?? 0), 0);

const percent = (share: number) => `${number(100 * share, 2)} %`;

function flowTable(states: [string, StoredPeriods][], period: Period): Table {
  const entries = states.flatMap(([label, stored]) => {
    const chosen = periodsWithin(stored, period);
    const used = stored.flows.filter(({ offered }) => sumOver(chosen)(offered) > 0);
    return used.map((flow) => ({ name: flow.name, label, cells: flowCells(flow, stored, chosen) }));
  });
  const names = states.length > 1 ? ["flow", "variant"] : ["flow"];
  const rows = [...groupBy(entries, ({ name }) => name).values()].flatMap((own) =>
    own.map(({ name, label, cells }, position) => [...[position ? "" : name, label].slice(0, names.length), ...cells]),
  );
  const hasAll = states.every(([, { flows }]) => flows.every(({ histograms }) => histograms));
  const caption = `${CAPTION} ${hasAll ? PRECISION : "–: this report stores no percentiles for these settings."}`;
  return { title: "Requests and jobs", headers: [...names, ...HEADERS], rows, names: names.length, caption };
}

function flowCells(flow: StoredFlow, { runs, bins_per_octave }: StoredPeriods, chosen: number[]) {
  const [offered, ok, good, total_s] = [flow.offered, flow.ok, flow.good, flow.latency_total_s].map(sumOver(chosen));
  const counts = flow.histograms && mergedHistogram(chosen.map((index) => flow.histograms![index]));
  const percentile = (level: number) => {
    if (!counts) return "–";
    let left = Math.max(Math.ceil(level * offered - 1e-9), 1);
    const bin = counts.findIndex((count = 0) => (left -= count) <= 0);
    return bin < 0 ? "no reply" : seconds(bin ? 1e-9 * 2 ** (bin / bins_per_octave) : 0, 2);
  };
  const count = offered / runs;
  return [
    count >= 10 ? Math.round(count).toLocaleString("en") : number(count, 2),
    percent(1 - ok / offered),
    percent((ok - good) / offered),
    seconds(total_s / ok),
    percentile(0.5),
    percentile(0.99),
  ];
}

/** Return the counts by bin. A stored histogram has pairs of the step to the next occupied bin, and its count. */
function mergedHistogram(histograms: number[][]) {
  const counts: number[] = [];
  for (const pairs of histograms)
    for (let index = 0, bin = 0; index < pairs.length; index += 2) {
      bin += pairs[index];
      counts[bin] = (counts[bin] ?? 0) + pairs[index + 1];
    }
  return counts;
}

function resourceTable(states: [string, StoredPeriods][], period: Period): Table {
  const stored = states.at(-1)![1];
  const sum = sumOver(periodsWithin(stored, period));
  const rows = stored.resources
    .map(({ name, used, capacity }) => ({ name, utilization: Math.min(sum(used) / sum(capacity), 1) }))
    .filter(({ utilization }) => utilization > 0)
    .sort((a, b) => b.utilization - a.utilization)
    .filter(({ utilization }, rank) => rank < FEWEST_RESOURCES || utilization >= BUSY)
    .map(({ name, utilization }) => [name, `${Math.round(100 * utilization)} %`]);
  return { title: "Resources", headers: ["resource", "mean\nutilization"], rows, names: 1, caption: "" };
}
