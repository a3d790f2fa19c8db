// What a run adds to the drawing: instances, messages and network faults.

import { ViewportPortal } from "@xyflow/react";
import { useState } from "react";
import { createPortal } from "react-dom";
import type { EventLog } from "../../data/event-log";
import type { Page } from "../../state/page";
import type { Outcome } from "../hooks";
import { FaultMenu } from "../inside/fault-menu";
import type { Tile } from "../inside/instances";
import { Messages, Waits } from "../inside/messages";
import { type PressTile, Tiles } from "../inside/tiles";
import { NetworkFaultMarks } from "./network";
import { Requests } from "./requests";
import type { Scene } from "./scene";

interface Props {
  page: Page;
  scene: Scene;
  outcome: Outcome;
  log: EventLog | null;
  /** Replaces the fault menu. */
  press?: PressTile;
}

export function Overlay({ page, scene, outcome, log, press }: Props) {
  const [menu, setMenu] = useState<{ tile: Tile; anchor: HTMLElement } | null>(null);
  const openMenu: PressTile = (tile, anchor) => {
    page.play(false);
    setMenu({ tile, anchor });
  };
  const close = () => {
    menu?.anchor.focus({ preventScroll: true });
    setMenu(null);
  };
  const othersThan = (tile: Tile) =>
    [...scene.places.values()].flatMap(({ name, machine, cell }) =>
      cell < 0 || name === tile.name || (machine && machine === tile.machine) ? [] : name,
    );
  return (
    <>
      <ViewportPortal>
        {!log && (
          <div className={`overlay ${scene.tiles.size ? "" : "beneath"}`}>
            <svg className="motion" aria-hidden="true">
              <Requests page={page} scene={scene} outcome={outcome} />
            </svg>
          </div>
        )}
        <div className="overlay">
          {scene.zones.map(({ name, x, y, width, height }) => (
            <div key={`${x} ${y}`} className="inner-zone" data-zone={name} style={{ left: x, top: y, width, height }}>
              {name ? `Zone ${name}` : "No zone"}
            </div>
          ))}
          {scene.tiles.size > 0 && (
            <Tiles page={page} scene={scene} log={log} press={press ?? (page.can.act ? openMenu : undefined)} />
          )}
          <svg className="motion" aria-hidden="true">
            {log && <Waits page={page} scene={scene} log={log} />}
            {[...outcome.result.network_faults.entries()].map(([index, fault]) => (
              <NetworkFaultMarks key={index} page={page} scene={scene} fault={fault} />
            ))}
            {log && <Messages page={page} scene={scene} log={log} />}
          </svg>
        </div>
      </ViewportPortal>
      {menu &&
        createPortal(
          <FaultMenu key={menu.tile.name} page={page} {...menu} others={othersThan(menu.tile)} close={close} />,
          document.body,
        )}
    </>
  );
}
