// Shows the lines that were changed both in the page and on disk, and lets the user choose.

import { diffIndices } from "node-diff3";
import { lines } from "../../common/lines";
import type { Draft } from "../draft";
import type { Merged } from "../text/merge";

export function Conflict({ draft, conflict }: { draft: Draft; conflict: Merged }) {
  const places = diffIndices(lines(conflict.mine), lines(conflict.theirs));
  const shown = (content: string[]) => (content.length ? <pre>{content.join("")}</pre> : <i>nothing</i>);
  return (
    <section className="conflict error" aria-label="Conflict with the file">
      <b>{draft.fileName} changed on disk, in lines that you edited here too.</b> All other changes of both are kept.
      <table>
        <thead>
          <tr>
            <th>In the page</th>
            <th>In the file</th>
          </tr>
        </thead>
        <tbody>
          {places.map(({ buffer1, buffer1Content, buffer2Content }) => (
            <tr key={buffer1[0]}>
              <td>{shown(buffer1Content)}</td>
              <td>{shown(buffer2Content)}</td>
            </tr>
          ))}
          <tr>
            <td>
              <button type="button" onClick={() => draft.choose("mine")}>
                Keep the page’s lines
              </button>
            </td>
            <td>
              <button type="button" onClick={() => draft.choose("theirs")}>
                Take the file’s lines
              </button>
            </td>
          </tr>
        </tbody>
      </table>
    </section>
  );
}
