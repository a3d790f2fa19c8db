// The machine view of the system: machines and zones, with the services that run on them.

import {svg} from "./draw.js";
import {touchableItems} from "./hands.js";
import {arrange} from "./layout.js";
import {waysBetweenCells} from "./messages.js";
import {showState, showWindow} from "./moment.js";
import {createPicture} from "./picture.js";

export function machinesView(page, canvas) {
  const back = svg("svg", {role: "group", "aria-label": "Machines"});
  const front = svg("svg", {class: "front", role: "group", "aria-label": "Services on their machines"});
  return {layers: [back, canvas, front], draw, isStale: () => false};

  function draw({width, height, em, measure}) {
    const plan = arrange(page.structure, width, Math.max(height, 7 * em), em, measure);
    const picture = createPicture(back, front, plan, page.can.act);
    return {
      plan,
      items: page.can.act ? touchableItems(picture) : [],
      wayOf: waysBetweenCells(plan),
      showWindow: (point, index) => showWindow(picture, plan, point, index),
      showState: (point, time_s, marks) => showState(picture, point, time_s, marks),
    };
  }
}
