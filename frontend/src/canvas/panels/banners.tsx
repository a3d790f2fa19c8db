// Messages on the canvas: the next step of a new drawing, errors, and the fix for the confirmed cause.

import { MousePointerClick, Wrench, X } from "lucide-react";
import type { Draft } from "../draft";
import { usePage } from "../hooks";
import { graphOf, unconnected } from "../model/graph";
import { framesOf } from "../model/zones";
import { IconButton } from "./buttons";
import { Conflict } from "./conflict";

const HOW_TO_CALL = {
  services: "Drag an arrow to it from the dot of another part.",
  machines: "Click its caller, and choose “Connect to”.",
};

export function Banners({ draft, showText }: { draft: Draft; showText: () => void }) {
  const { page, message, version } = draft;
  const fix = usePage(page, () => (page.isAnswered ? page.last?.cause?.fix : null));
  const flows = usePage(page, () => page.last?.flows);
  const graph = graphOf(draft.design(), flows);
  const { parts } = graph;
  const has = (wanted: string) => parts.some(({ kind }) => kind === wanted);
  const missing = draft.isValid ? "" : !has("service") ? "a service" : !has("users") ? "users" : "";
  const loose = draft.isModified && unconnected(graph)[0];
  const isEmpty = !parts.length && !draft.design().nodes && !framesOf(draft.design()).length;
  const howToCall = usePage(page, () => HOW_TO_CALL[page.shown]);
  return (
    <>
      {isEmpty && (
        <div className="welcome">
          <MousePointerClick />
          <h2>Draw a system</h2>
          <p>
            Drag <b>Users</b> and a <b>Service</b> here from the palette. The simulation starts as soon as you have
            both.
          </p>
        </div>
      )}
      <div className="banners" role="status">
        {message ? (
          <p className={message.isError ? "error" : ""}>
            <span>{message.text}</span>
            <IconButton icon={X} label="Dismiss" onClick={() => draft.say("")} />
          </p>
        ) : missing ? (
          !isEmpty && <p>Add {missing} to start the simulation.</p>
        ) : draft.isBusy ? null : version.problems.length ? (
          <p className="error">
            <span>Not simulated: {version.problems[0].text}</span>
            <button type="button" onClick={showText}>
              Show
            </button>
          </p>
        ) : version.needs_files && !draft.isRunning ? (
          <p>This scenario uses a plugin or a data file, so edits are simulated only after you save them to a file.</p>
        ) : (
          loose && (
            <p>
              Nothing calls {loose.name} yet. {howToCall}
            </p>
          )
        )}
        {draft.conflict && <Conflict draft={draft} conflict={draft.conflict} />}
      </div>
      {fix && draft.isValid && draft.isRunning && (
        <div className="fix">
          <Wrench />
          <span title={[fix.sentence, ...fix.changes].join("\n")}>{fix.sentence.split(". It gives up ")[0]}</span>
          <button
            type="button"
            className="main"
            disabled={draft.isBusy}
            onClick={async () => {
              const error = await draft.perform({ overrides: fix.changes });
              if (error) draft.say(error);
            }}
          >
            Apply fix
          </button>
        </div>
      )}
    </>
  );
}
