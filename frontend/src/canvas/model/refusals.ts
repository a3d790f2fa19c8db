// Explains why the simulator refuses a gesture that takes away a machine, an instance or a zone.

import type { Draft } from "../draft";
import type { Design } from "./tree";

const DANGLING = /^(?:Not changed: )?(\w+)\.(.+?)(?:\.\w+(?:\[\d+\])*)*: got the unknown .*?(\S+);/;

/** Reword an error about a name that a gesture would leave dangling. Other errors stay as they are. */
export function inPlainWords(error: string) {
  const [, section, entry, name] = error.match(DANGLING) ?? [];
  if (!section) return error;
  if (section === "failures") return `The fault “${entry}” needs ${name}. Delete or change that fault first.`;
  if (section === "traffic") return `The users “${entry}” need ${name}. Move or delete them first.`;
  if (section === "network" && entry.startsWith("between"))
    return `Zone ${name} has a link, and would have no machine left. Delete that link first.`;
  return `${name} is still used in the settings of ${section}.${entry}. Change them first.`;
}

/** Perform a gesture that may take machines away. */
export async function changePlacement(draft: Draft, mutate: (design: Design) => void) {
  const error = await draft.change(mutate);
  if (error) draft.say(inPlainWords(error));
}
