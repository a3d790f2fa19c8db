// The editor's keyboard shortcuts.

import { useEffect, useEffectEvent } from "react";
import type { Draft } from "./draft";
import { download } from "./panels/toolbar";

interface Actions {
  select: (id: string) => void;
  deleteItem: (id: string) => void;
  /** Delete a part of the view of machines, given its name in the picture. */
  deleteBox: (name: string) => void;
  /** By the letter that is pressed with Ctrl. Each gets the item that has the focus, or else the selection. */
  commands: Record<string, (id: string) => unknown>;
}

export function useShortcuts(draft: Draft, selection: string, { select, deleteItem, deleteBox, commands }: Actions) {
  const onKeyDown = useEffectEvent((event: KeyboardEvent) => {
    const target = event.target as HTMLElement;
    if (target.closest("dialog, .menu fieldset")) return;
    const focused = target.matches(".opener")
      ? undefined
      : target.closest<HTMLElement>("#selected [data-id], .timeline [data-id]")?.dataset.id;
    const box = target.matches(".machine-picture *") && (target.dataset.part ?? target.dataset.line);
    const isDeleting = event.key === "Delete" || event.key === "Backspace";
    const focus = (selector: string) => document.querySelector<HTMLElement>(selector)?.focus();
    if (event.key === "s" && (event.ctrlKey || event.metaKey)) {
      target.blur(); // commits what was typed
      draft.canSave ? draft.save() : download(draft);
    } else if (event.key === "Escape" && target.closest(".inspector")) {
      setTimeout(() => focus("#selected .selected, .timeline [aria-current=true]"));
    } else if (box && isDeleting) deleteBox(box);
    else if (!focused && !target.matches("body, .palette button, .machine-picture *, .react-flow__nodesselection-rect"))
      return;
    else if ((event.ctrlKey || event.metaKey) && Object.hasOwn(commands, event.key)) {
      if (event.key === "c" && String(getSelection())) return; // the user copies text
      commands[event.key](focused ?? selection);
    } else if (isDeleting) deleteItem(focused ?? selection);
    else if (event.key === "Enter" && focused === selection) focus(".inspector :is(input, select)");
    else if (event.key === "Enter" && focused) select(focused);
    else return event.key === "Escape" && select("");
    event.preventDefault();
    if (event.key === "Enter") event.stopPropagation();
  });
  useEffect(() => {
    const listener = (event: KeyboardEvent) => onKeyDown(event);
    addEventListener("keydown", listener, true);
    return () => removeEventListener("keydown", listener, true);
  }, []);
}
