// Three-way merge of scenario texts.

import { diff3Merge } from "node-diff3";
import { lines, withLineEndsOf, withoutReturns } from "../../common/lines";

/** Both texts have every change that merges. They differ only where the changes conflict. */
export type Merged = Record<"mine" | "theirs", string>;

/** Splits lines into their entries, because a line of YAML often has several settings. */
const entries = (conflicting: string[]) => conflicting.join("").split(/([\n,{}[\]])/);

export const hasConflict = ({ mine, theirs }: Merged) => mine !== theirs;

/** Merge two texts that were both made from `base`. The result has the line ends of `theirs`. */
export function merge(mine: string, base: string, theirs: string): Merged {
  if (mine === base || mine === theirs) return { mine: theirs, theirs };
  if (theirs === base) return { mine, theirs: mine };
  const [a, o, b] = [mine, base, theirs].map((text) => lines(withoutReturns(text)));
  const regions = diff3Merge(a, o, b).flatMap((region) =>
    region.conflict
      ? diff3Merge(entries(region.conflict.a), entries(region.conflict.o), entries(region.conflict.b))
      : region,
  );
  const preferring = (side: "a" | "b") =>
    withLineEndsOf(theirs, regions.flatMap((region) => region.ok ?? region.conflict[side]).join(""));
  return { mine: preferring("a"), theirs: preferring("b") };
}
