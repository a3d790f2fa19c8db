// The menu of an instance, which injects a fault at the clock's time.

import { useState } from "react";
import { clockStep, seconds } from "../../common/drawing";
import type { Fault } from "../../data/protocol";
import type { Page } from "../../state/page";
import type { Tile } from "./instances";

const ACTIONS = { crash: "Crash", pause: "Pause", slow: "Slow down", cut: "Cut off" };
const GAP = 8;

interface Props {
  page: Page;
  tile: Tile;
  anchor: HTMLElement;
  /** The instances on other machines. */
  others: string[];
  close: () => void;
}

export function FaultMenu({ page, tile: { name, machine }, anchor, others, close }: Props) {
  const short_s = clockStep(page.clock.end_s, 6);
  const [for_s, setLength] = useState<number | null>(short_s);
  // Rounding up keeps everything that is already on screen.
  const at_s = Math.min(Math.ceil(1000 * page.clock.time_s - 1e-6) / 1000, page.clock.end_s - 0.001);
  const own = page.state.acts.filter(({ target }) => target === machine || target.split(" ").includes(name));

  function setFaults(acts: Fault[]) {
    const run = page.last!.view;
    close();
    page.change(JSON.stringify(acts), (state) => (state.acts = acts));
    page.selectRun(run);
    page.seek(at_s);
    page.play(!page.reducedMotion);
  }
  const inject = (action: string, target: string) =>
    setFaults([...page.state.acts, { do: action, target, at_s, for_s }]);

  function show(menu: HTMLElement | null) {
    if (!menu || menu.matches(":popover-open")) return;
    menu.showPopover();
    const [around, { width, height }] = [anchor.getBoundingClientRect(), menu.getBoundingClientRect()];
    menu.style.left = `${around.right + GAP + width < innerWidth ? around.right + GAP : Math.max(around.left - GAP - width, GAP)}px`;
    menu.style.top = `${Math.max(GAP, Math.min(around.top, innerHeight - height - GAP))}px`;
    menu.querySelector("button")?.focus();
  }

  return (
    <div
      ref={show}
      className="fault-menu"
      popover="auto"
      role="dialog"
      aria-label={`Faults of ${name}`}
      onToggle={({ newState }) => newState === "closed" && close()}
    >
      <b>
        {name}, at {at_s} s
      </b>
      <div>
        {[short_s, 3 * short_s, null].map((length_s) => (
          <label key={length_s}>
            <input type="radio" name="length" checked={length_s === for_s} onChange={() => setLength(length_s)} />
            {length_s ? `for ${seconds(length_s)}` : "to the end"}
          </label>
        ))}
      </div>
      <div>
        {Object.entries(ACTIONS).map(([action, label]) => (
          <button
            type="button"
            key={action}
            disabled={action === "cut" && !others.length}
            onClick={() => inject(action, `instance ${name}`)}
          >
            {label}
          </button>
        ))}
      </div>
      {machine && (
        <button type="button" onClick={() => inject("crash", machine)}>
          Crash its machine, {machine}
        </button>
      )}
      {others.length > 0 && (
        <select aria-label="Cut a link" value="" onChange={({ target }) => inject("cut", `${name} ↔ ${target.value}`)}>
          <option value="">Cut the link to …</option>
          {others.map((other) => (
            <option key={other}>{other}</option>
          ))}
        </select>
      )}
      {own.map((act) => (
        <button
          type="button"
          key={JSON.stringify(act)}
          onClick={() => setFaults(page.state.acts.filter((other) => other !== act))}
        >
          Remove the fault at {act.at_s} s
        </button>
      ))}
    </div>
  );
}
