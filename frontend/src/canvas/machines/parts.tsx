// How a place, a machine, an instance and a link look. sim/ui/report/diagrams/machines.py draws the same with Matplotlib.

import { type KeyboardEvent, memo } from "react";
import type { MachinePart } from "../../data/protocol";

const [HEADER, ROW, PADDING] = [21, 15, 7]; // as in sim/ui/report/picture/parts.py
const FIGURE_ROOM = 40;
const [HIGH, FULL] = [70, 90];

const level = (percent: number) => (percent >= FULL ? "saturated" : percent >= HIGH ? "high" : percent ? "used" : "");

interface Props {
  part: MachinePart;
  /** The utilization of each meter in percent, as a text so that unchanged parts are not drawn again. */
  loads: string;
  aside: string;
  /** The tone of its note, `cut`, or the state of an instance. */
  look: string;
  isSelected: boolean;
  select?: (part: MachinePart) => void;
}

const percents = (loads: string) => (loads ? loads.split(" ").map(Number) : []);

function controlOf({ part, select }: Props) {
  if (!select || part.kind === "region" || part.kind === "vertex") return {};
  const onKeyDown = ({ key }: KeyboardEvent) => (key === "Enter" || key === " ") && select(part);
  return { role: "button", tabIndex: 0, "aria-description": part.name, onClick: () => select(part), onKeyDown };
}

/** The line of a link. It grows with the load of its busier direction. */
export const LinkLine = memo((props: Props) => {
  const { part, look, isSelected } = props;
  const load = Math.max(0, ...percents(props.loads));
  const d = `M${part.path.join("L")}`;
  const control = controlOf(props);
  return (
    <g
      className={`link-line ${level(load)} ${look} ${isSelected ? "selected" : ""}`}
      data-line={part.name}
      {...(part.box ? { onClick: control.onClick } : control)}
    >
      <title>{`${part.name}: ${part.title}${part.meters.length ? `, ${load} %` : ""}`}</title>
      <path className="target" d={d} />
      <path d={d} style={{ strokeWidth: 1.5 + load / 18 }} />
    </g>
  );
});

export const PartBox = memo((props: Props) => {
  const { part, aside, look, isSelected } = props;
  const [x, y, width, height] = part.box!;
  const baseline = (part.kind === "instance" ? height : HEADER) / 2 + 4.5;
  const loads = percents(props.loads);
  return (
    <g
      className={`part part-${part.kind} ${look} ${isSelected ? "selected" : ""}`}
      transform={`translate(${x} ${y})`}
      data-part={part.name}
      {...controlOf(props)}
    >
      <title>{part.name}</title>
      <rect className="frame" width={width} height={height} rx={part.kind === "instance" ? 3 : 6} />
      <text className="title" x={PADDING} y={baseline}>
        {part.title}
      </text>
      <text className="aside" x={width - PADDING} y={baseline}>
        {aside}
      </text>
      {part.meters.map(({ label, title }, row) => {
        const start = PADDING + Math.max(6.4 * label.length + 6, 32);
        const length = width - PADDING - FIGURE_ROOM - start;
        const load = loads[row];
        return (
          <g key={title} className={`gauge ${level(load)}`} transform={`translate(0 ${HEADER + row * ROW})`}>
            <text x={PADDING} y={10}>
              {label}
            </text>
            <rect className="empty" x={start} y={2} width={length} height={8} rx={2} />
            <rect x={start} y={2} width={(length * Math.min(load ?? 0, 100)) / 100} height={8} rx={2} />
            <text className="figure" x={width - PADDING} y={10}>
              {load === undefined ? "" : `${load} %`}
            </text>
          </g>
        );
      })}
    </g>
  );
});
