// Explains why the simulator refuses a gesture that takes away a machine, an instance or a zone.

import type { Draft } from "../draft";
import type { Design } from "./tree";

const DANGLING =
  /^(?:Not changed: )?(?:variants\.[^.]+\.)?(\w+)\.(.+?)(?:\.\w+(?:\[\d+\])*)*: got the unknown (zone \S+|.*?(\S+));/;
const OTHER_VARIANTS = /this (does not fit all variants; .*?\.) .*got the unknown/;
const WITHOUT_REGION = /network\.regions: zone (\S+) is in no region/;

/** Reword an error about a name that a gesture would leave dangling. Other errors stay as they are. */
export function inPlainWords(error: string) {
  const [, advice] = error.match(OTHER_VARIANTS) ?? [];
  if (advice) return `This ${advice}`;
  const [, zone] = error.match(WITHOUT_REGION) ?? [];
  if (zone) return `Zone ${zone} is in no region. Add it to one under Network first.`;
  const [, section, entry, described, name = described] = error.match(DANGLING) ?? [];
  if (!section) return error;
  if (section === "failures") return `The fault “${entry}” needs ${name}. Delete or change that fault first.`;
  if (section === "traffic") return `The users “${entry}” need ${name}. Move or delete them first.`;
  if (section === "network" && entry.startsWith("between"))
    return `A link needs ${name}, which would have no machine left. Delete that link first.`;
  return `The settings of ${section}.${entry} need ${name}. Change them first.`;
}

/** Perform a gesture that may take machines away. */
export async function changePlacement(draft: Draft, mutate: (design: Design) => void) {
  const error = await draft.change(mutate);
  if (error) draft.say(inPlainWords(error));
}
