// The tabs of the side panel. The page's layout follows the selected one.

import { PanelRightClose, Presentation } from "lucide-react";
import { useEffect, useLayoutEffect, useState } from "react";
import type { Page } from "../../state/page";
import { usePage } from "../hooks";
import { SpaceTime } from "../inside/space-time";
import { IconButton } from "./buttons";

/** The tab "" is the closed panel. The messages replace the charts while the user watches an open part slowly. */
export function useSideTab(page: Page, initial: string) {
  const [tab, setTab] = useState(initial);
  const isWatching = usePage(page, () => page.inside.open.size > 0 && page.clock.speed < 1);
  const isStepping = usePage(page, () => page.inside.stepped !== null);
  useEffect(
    () => setTab((old) => (old === "Charts" && isStepping && !page.inside.open.size ? "Messages" : old)),
    [page, isStepping],
  );
  useEffect(
    () => setTab((old) => (old === "Charts" || old === "Messages" ? (isWatching ? "Messages" : "Charts") : old)),
    [isWatching],
  );
  useLayoutEffect(() => document.getElementById("picture")!.setAttribute("data-tab", tab), [tab]);
  return [tab, setTab] as const;
}

interface Props {
  page: Page;
  names?: string[];
  tab: string;
  setTab: (tab: string) => void;
}

export function SideTabs({ page, names = ["Charts", "Messages"], tab, setTab }: Props) {
  return (
    <>
      <div className="tabs">
        {names.map((name) => (
          <button type="button" key={name} aria-expanded={name === tab} onClick={() => setTab(name)}>
            {name}
          </button>
        ))}
        <PresentButton />
        {tab && <IconButton icon={PanelRightClose} label="Close the side panel" onClick={() => setTab("")} />}
      </div>
      {tab === "Messages" && <SpaceTime page={page} />}
    </>
  );
}

function PresentButton() {
  const [isPresenting, setPresenting] = useState(false);
  useLayoutEffect(
    () => void document.getElementById("picture")!.toggleAttribute("data-presenting", isPresenting),
    [isPresenting],
  );
  return (
    <IconButton
      id="present"
      icon={Presentation}
      label="Hide the tools"
      aria-pressed={isPresenting}
      onClick={() => setPresenting(!isPresenting)}
    />
  );
}
