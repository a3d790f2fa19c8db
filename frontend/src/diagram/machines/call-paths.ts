// Routes call arrows between service names so that they cross no machine. Calls with the same ends share one arrow.

import type { CallEnd, CallPath, MachineLayout } from "./types";
// Returns [{from, to, names, breakable, path}], with `path` for SVG.
export function callPaths(plan: MachineLayout) {
  const pairs = new Map<string, Pick<CallPath, "from" | "to" | "names">>();
  for (const { name, from, to } of plan.structure.calls) {
    const key = JSON.stringify([from, to]);
    if (!pairs.has(key)) pairs.set(key, { from, to, names: [] });
    pairs.get(key)!.names.push(name);
  }
  const ends = endsOf(plan);
  return [...pairs.values()].flatMap((pair) => {
    const from = ends.find((end) => end.name === pair.from);
    const to = ends.find((end) => end.name === pair.to);
    // A source without a location is colocated with the service, so there is no network between them that could fail.
    return from && to
      ? [{ ...pair, breakable: !from.source || from.place !== "", path: route(plan, from, to, ends) }]
      : [];
  });
}

// Return the endpoints of call lines: sources and column headings.
function endsOf(plan: MachineLayout): CallEnd[] {
  const { sources, columns } = plan.structure;
  return [
    ...plan.sources.map((source, at) => ({
      ...source,
      ...sources[at],
      source: true,
      half: source.radius,
      top: source.y - source.radius,
    })),
    ...plan.heads.map((head) => {
      const { name } = columns[head.column];
      return {
        name,
        x: head.x,
        y: head.y - 0.35 * head.size,
        half: plan.measure(name, head.size) / 2,
        top: head.y - 0.95 * head.size,
      };
    }),
  ];
}

function route(plan: MachineLayout, from: CallEnd, to: CallEnd, ends: CallEnd[]) {
  const { em } = plan;
  const names = ends.filter((end) => !end.source);
  const first = Math.min(...names.map((end) => end.x));
  if (plan.callsBelow) return below(plan, from, to);
  if (plan.stacked) return across(from, to, em);
  if (from.source && (plan.sources.length > 1 || to.x !== first)) return aside(plan, from, to, to.x === first);
  if (from.source) return elbow(from, to, em);
  const isNext = !names.some((end) => end.x > from.x && end.x < to.x);
  const gap = to.x - to.half - from.x - from.half;
  return isNext && gap > 1.6 * em
    ? `M${from.x + from.half + 0.4 * em} ${to.y}H${to.x - to.half - 0.5 * em}`
    : over(plan, from, to);
}

// Route from a source upwards, then to the first heading; go straight if the source is level with the headings.
function elbow(from: CallEnd, to: CallEnd, em: number) {
  const end = to.x - to.half - 0.5 * em;
  const bend = Math.min(em, end - from.x, from.top - to.y);
  if (bend < 2) return `M${from.x + Math.sqrt(Math.max(from.half ** 2 - (to.y - from.y) ** 2, 0)) + 2} ${to.y}H${end}`;
  return `M${from.x} ${from.top - 2}V${to.y + bend}Q${from.x} ${to.y} ${from.x + bend} ${to.y}H${end}`;
}

// Route from a source through the free lane beside it: to the first heading, or over the headings before the target.
function aside(plan: MachineLayout, from: CallEnd, to: CallEnd, isFirst: boolean) {
  const { em } = plan;
  const x = plan.left - 1.1 * em;
  const bend = 0.5 * em;
  const up = `M${from.x + from.half} ${from.y}H${x - bend}Q${x} ${from.y} ${x} ${from.y - bend}`;
  if (isFirst) return `${up}V${to.y + bend}Q${x} ${to.y} ${x + bend} ${to.y}H${to.x - to.half - 0.5 * em}`;
  return `${up}V${3 + bend}Q${x} 3 ${x + bend} 3H${to.x - bend}Q${to.x} 3 ${to.x} ${to.top}`;
}

// Route in an arc over the headings in between; longer arcs are higher.
function over(plan: MachineLayout, from: CallEnd, to: CallEnd) {
  const side = Math.sign(to.x - from.x) || 1;
  const { em } = plan;
  const start = from.x + side * Math.min(from.half, 0.8 * em);
  const end = to.x - side * Math.min(to.half, 0.5 * em);
  const peak = from.top - plan.arcs * (0.3 + Math.abs(to.x - from.x) / (plan.width - plan.left));
  return `M${start} ${from.top}C${start + side * em} ${peak} ${end - side * em} ${peak} ${end} ${to.top}`;
}

// Route below the machines, for layouts in which headings fill the space above.
function below(plan: MachineLayout, from: CallEnd, to: CallEnd) {
  const { em } = plan;
  const floor = Math.max(...plan.machines.map((machine) => machine.y + machine.height)) + 2;
  const deep = floor + em * (1.1 + (1.3 * Math.abs(to.x - from.x)) / plan.width);
  const start = from.source ? from.y + from.half + 1.6 * em : floor; // below its name
  return `M${from.x} ${start}C${from.x} ${deep} ${to.x} ${deep} ${to.x} ${floor}`;
}

// Route between headings at different heights. Lines enter a heading from the left, except for backward calls.
function across(from: CallEnd, to: CallEnd, em: number) {
  const back = to.x <= from.x;
  const start = from.x + from.half + 0.3 * em;
  const end = back ? to.x + to.half + 0.4 * em : to.x - to.half - 0.4 * em;
  const pull = back ? 2 * em : Math.max((end - start) / 2, 1.2 * em);
  return `M${start} ${from.y}C${start + pull} ${from.y} ${back ? end + pull : end - pull} ${to.y} ${end} ${to.y}`;
}
