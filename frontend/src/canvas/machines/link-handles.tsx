// The handles below the zones, from which the user drags a link to another zone.

import { useReactFlow } from "@xyflow/react";
import { type PointerEvent, useState } from "react";
import type { MachinePart } from "../../data/protocol";
import type { Point } from "../model/zones";

const CORNER_DISTANCE = 22; // links leave a zone in the middle of this edge

interface Props {
  zones: MachinePart[];
  zoneAt: (point: Point) => string | undefined;
  link: (from: string, to: string) => void;
}

export function LinkHandles({ zones, zoneAt, link }: Props) {
  const flow = useReactFlow();
  const [dragged, setDragged] = useState<{ from: string; to: Point } | null>(null);
  const pointOf = ({ clientX: x, clientY: y }: PointerEvent) => flow.screenToFlowPosition({ x, y });
  return zones.map(({ zones: [zone], box }) => {
    const [x, y] = [box![0] + box![2] - CORNER_DISTANCE, box![1] + box![3]];
    const isDragged = dragged?.from === zone;
    function finish(event: PointerEvent) {
      const target = zoneAt(pointOf(event));
      if (isDragged && target && target !== zone) link(zone, target);
      setDragged(null);
    }
    return (
      <g key={zone} className="link-handle nopan nodrag" data-zone={zone}>
        <title>Drag to another zone to link them</title>
        {isDragged && <path d={`M${x} ${y}L${dragged.to.x} ${dragged.to.y}`} />}
        <circle
          cx={x}
          cy={y}
          r={7}
          onPointerDown={(event) => {
            event.currentTarget.setPointerCapture(event.pointerId);
            setDragged({ from: zone, to: pointOf(event) });
          }}
          onPointerMove={(event) => isDragged && setDragged({ from: zone, to: pointOf(event) })}
          onPointerUp={finish}
          onPointerCancel={() => setDragged(null)}
        />
      </g>
    );
  });
}
