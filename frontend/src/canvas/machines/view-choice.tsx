// The buttons that switch between the two views of the picture.

import type { Page } from "../../state/page";
import { usePage } from "../hooks";

const LABELS = { services: "Services and calls", machines: "Machines and links" } as const;

export function ViewChoice({ page }: { page: Page }) {
  const shown = usePage(page, () => page.shown);
  return (
    <fieldset className="view-choice" aria-label="View">
      {(["services", "machines"] as const).map((view) => (
        <button type="button" key={view} aria-pressed={view === shown} onClick={() => page.show(view)}>
          {LABELS[view]}
        </button>
      ))}
    </fieldset>
  );
}
