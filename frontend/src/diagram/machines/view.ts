// The machine view of the system: machines and zones, with the services that run on them.

import { svg } from "../../common/drawing";
import type { Page } from "../../state/page";
import { interactiveItems } from "../fault-menu";
import { pathsBetweenCells } from "../messages";
import type { Drawing, View, Viewport } from "../types";
import { createPicture } from "./drawing";
import { arrange } from "./layout";
import { showState, showWindow } from "./metrics";

export function machinesView(page: Page, canvas: HTMLCanvasElement): View {
  const back = svg("svg", { role: "group", "aria-label": "Machines" });
  const front = svg("svg", { class: "front", role: "group", "aria-label": "Services on their machines" });
  return { layers: [back, canvas, front], draw, isStale: () => false };

  function draw({ width, height, em, measure }: Viewport): Drawing {
    const plan = arrange(page.structure, width, Math.max(height, 7 * em), em, measure);
    const picture = createPicture(back, front, plan, Boolean(page.can.act));
    return {
      plan,
      items: page.can.act ? interactiveItems(picture) : [],
      pathOf: pathsBetweenCells(plan),
      showWindow: (point, index) => showWindow(picture, plan, point, index),
      showState: (point, time_s, marks) => showState(picture, point, time_s, marks),
    };
  }
}
