// The scenario as YAML. Typing updates the canvas, and gestures update the text.

import { useEffect, useRef } from "react";
import { withLineEndsOf, withoutReturns } from "../../common/lines";
import { YamlEditor } from "../../editor/yaml-editor";
import type { Draft } from "../draft";

export function TextPane({ draft, close }: { draft: Draft; close: () => void }) {
  const host = useRef<HTMLDivElement>(null);
  const editor = useRef<YamlEditor>(null);
  const { problems, file } = draft.version;

  useEffect(() => {
    let shown: unknown;
    const submit = () => draft.endTyping();
    const change = () => draft.type(withLineEndsOf(draft.text, view.value));
    const follow = () => {
      view.value = withoutReturns(draft.text);
      if (shown === draft.version || draft.version.text !== draft.text) return;
      shown = draft.version;
      view.showProblems(draft.version.problems);
    };
    const view = (editor.current = new YamlEditor(host.current!, withoutReturns(draft.text), {
      change,
      run: submit,
      close,
    }));
    host.current!.addEventListener("focusout", submit);
    follow();
    const stop = draft.subscribe(follow);
    return () => {
      stop();
      submit();
      view.destroy();
    };
  }, [draft, close]);

  return (
    <>
      <div className="source-text" ref={host} />
      {Boolean(file?.changes.length) && <p className="soft">--set overrides this text: {file?.changes.join(", ")}</p>}
      <ul id="problems" aria-label="Errors" hidden={!problems.length}>
        {problems.map(({ line, text }) => (
          <li key={`${line} ${text}`}>
            <button type="button" onClick={() => editor.current?.selectLine(line)}>
              {line ? `Line ${line}: ${text}` : text}
            </button>
          </li>
        ))}
      </ul>
    </>
  );
}
