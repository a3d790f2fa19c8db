// The state that the fields of a form share, and its text input.

import { createContext, type ReactNode, useContext, useId, useState } from "react";
import type { Edit, Path } from "../../data/protocol";
import type { Draft } from "../draft";
import { requireKeys } from "../model/connections";
import { retargetRegistryFaults } from "../model/patterns";
import { inPlainWords } from "../model/refusals";
import { at, type Design, differences, equal, withEdits } from "../model/tree";
import { followMachines, resizeHosts } from "../model/zones";

const FormContext = createContext<{ design: Design; submit: (edit: Edit) => void; refused?: Path } | null>(null);
export const useForm = () => useContext(FormContext)!;

// Refused edits stay in the form and are sent again with the next one, since some keys are only valid together.
export function Form({ draft, children }: { draft: Draft; children: ReactNode }) {
  const [refusal, setRefusal] = useState<{ edits: Edit[]; error: string } | null>(null);
  const held = refusal?.edits ?? [];

  async function submit(edit: Edit) {
    const before = draft.design();
    const isReplaced = ({ path }: Edit) => typeof path.at(-1) === "string" && equal(path, edit.path);
    const edits = [...held.filter((old) => !isReplaced(old)), edit];
    const after = withEdits(before, edits);
    const resized = structuredClone(after);
    resizeHosts(before, resized);
    if (edits.some(({ path }) => path[0] === "nodes" && path[2] === "count")) followMachines(before, resized);
    if (edit.path.includes("shards")) requireKeys(resized);
    if (edit.path.length === 1 && edit.path[0] === "registry") retargetRegistryFaults(before, resized);
    const parent = edit.path.slice(0, -1);
    const isEmptied =
      ["retry", "slo", "from", "calls"].includes(String(parent.at(-1))) && equal(at(after, ...parent), {});
    setRefusal(null);
    const error = await draft.perform({
      edits: [...edits, ...differences(after, resized), ...(isEmptied ? [{ path: parent }] : [])],
    });
    if (error) setRefusal({ edits, error: error.startsWith(`${edit.path[0]}.`) ? error : inPlainWords(error) });
  }

  return (
    <FormContext value={{ design: withEdits(draft.design(), held), submit, refused: held.at(-1)?.path }}>
      {children}
      {refusal && (
        <div className="refusal" role="alert">
          <p>
            <b>Not applied yet.</b> {refusal.error}
          </p>
          <button type="button" onClick={() => setRefusal(null)}>
            Discard
          </button>
        </div>
      )}
    </FormContext>
  );
}

interface InputProps {
  label: string;
  /** The scenario key. */
  name?: string;
  value: string;
  commit: (text: string) => void;
  placeholder?: string;
  suggestions?: string[];
  isInvalid?: boolean;
  takesFocus?: boolean;
}

const focus = (input: HTMLElement | null) => input?.focus();

/** Commits on Enter, on leaving, and when a suggestion is picked. Escape restores the value. */
export function TextInput({
  label,
  name,
  value,
  commit,
  placeholder,
  suggestions = [],
  isInvalid,
  takesFocus,
}: InputProps) {
  const [typed, setTyped] = useState<string | null>(null);
  const list = useId();
  const finish = (text = typed) => {
    if (text !== null && text.trim() !== value) commit(text.trim());
    setTyped(null);
  };
  return (
    <>
      <input
        type="text"
        ref={takesFocus ? focus : undefined}
        name={name}
        title={value || placeholder}
        aria-label={label}
        aria-invalid={isInvalid}
        data-committed={typed === null || undefined}
        value={typed ?? value}
        placeholder={placeholder}
        list={suggestions.length ? list : undefined}
        spellCheck={false}
        autoComplete="off"
        onChange={({ target, nativeEvent }) => {
          const { inputType = "insertReplacementText" } = nativeEvent as Partial<InputEvent>;
          (inputType === "insertReplacementText" ? finish : setTyped)(target.value);
        }}
        onBlur={() => finish()}
        onKeyDown={({ key }) => (key === "Enter" ? finish() : key === "Escape" && setTyped(null))}
      />
      {suggestions.length > 0 && (
        <datalist id={list}>
          {suggestions.map((text) => (
            <option key={text} value={text} />
          ))}
        </datalist>
      )}
    </>
  );
}
