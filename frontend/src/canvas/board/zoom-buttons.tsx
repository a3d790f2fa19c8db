// The buttons that zoom either view of the picture.

import { useReactFlow } from "@xyflow/react";
import { Maximize, Minus, Plus } from "lucide-react";
import { IconButton } from "../panels/buttons";

export function ZoomButtons({ fit }: { fit: () => void }) {
  const flow = useReactFlow();
  return (
    <>
      <IconButton icon={Minus} label="Zoom out" onClick={() => flow.zoomOut()} />
      <IconButton icon={Plus} label="Zoom in" onClick={() => flow.zoomIn()} />
      <IconButton icon={Maximize} label="Fit the drawing" onClick={fit} />
    </>
  );
}
