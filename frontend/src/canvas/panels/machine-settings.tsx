// The settings of a node group and of the link between two zones.

import type { Draft } from "../draft";
import { Fields } from "../forms/fields";
import { graphOf } from "../model/graph";
import { addLink, linkPath, runsOn, toggleHost } from "../model/machines";
import { changePlacement } from "../model/refusals";

const LINK_KEYS = ["bandwidth", "latency", "loss"];

export function MachineSettings({ draft, group }: { draft: Draft; group: string }) {
  const design = draft.design();
  const servers = graphOf(design).parts.filter(({ kind }) => kind !== "users");
  return (
    <>
      <h3>What runs on them</h3>
      <div className="chips">
        {servers.map((part) => (
          <button
            type="button"
            key={part.id}
            aria-label={`Run ${part.name} here`}
            aria-pressed={runsOn(design, part, group)}
            onClick={() => changePlacement(draft, (next) => toggleHost(next, part, group))}
          >
            {part.name}
          </button>
        ))}
      </div>
      <Fields path={["nodes", group]} featured={["count", "cores", "zones", "bandwidth"]} />
    </>
  );
}

export function LinkSettings({ draft, zones }: { draft: Draft; zones: string[] }) {
  const path = linkPath(draft.design(), zones);
  if (path) return <Fields path={path} featured={LINK_KEYS} hidden={["zones"]} />;
  return (
    <>
      <button type="button" className="pattern" onClick={() => draft.change((next) => void addLink(next, zones))}>
        Give this link its own settings
      </button>
      <h3>Network between all zones</h3>
      <Fields path={["network", "across_zones"]} featured={LINK_KEYS} />
    </>
  );
}
