// Builds a board's scene, and builds it again only when the layout changes.

import { useViewportStore } from "@xyflow/react";
import { useMemo, useState } from "react";
import type { Page } from "../../state/page";
import { rememberCopies } from "../../state/view";
import { type Outcome, usePage } from "../hooks";
import { graphOf } from "../model/graph";
import { at, type Design, entries } from "../model/tree";
import { type Frame, framesOf, type Point } from "../model/zones";
import { type Fold, fold, groupsAround, isFoldable } from "./folding";
import { positionsOf } from "./layout";
import { contentsOf, Scene } from "./scene";

const UPRIGHT_BELOW_PX = 560;

export interface SceneProps {
  page: Page;
  design: Design;
  outcome?: Outcome;
  /** The positions of the parts that the user has not placed. */
  automatic?: Map<string, Point>;
  selection?: string;
  /** The event log belongs to the selected variant, so the board beside it shows averages. */
  isReference?: boolean;
}

/** Keep the identity of plain data while its content stays the same. */
function useStable<T>(value: T): T {
  const json = useMemo(() => JSON.stringify(value), [value]);
  return useMemo(() => json && JSON.parse(json), [json]);
}

export function useScene({ page, design, outcome, automatic, selection, isReference }: SceneProps) {
  const [dragged, setDragged] = useState<Record<string, Partial<Frame>> | null>(null);
  const [chosen, setChosen] = useState(new Map<number, boolean>());
  const isNarrow = useViewportStore(({ width }) => width > 0 && innerWidth < UPRIGHT_BELOW_PX);
  const isUpright = isNarrow && !framesOf(design).length;
  const openNames = usePage(page, () => page.inside.open);
  const log = usePage(page, () => (isReference ? null : page.inside.log));
  const hasProcess = entries(design.services).some(([, service]) => at(service, "process"));
  const withheld = usePage(page, () => (page.isPredicting ? page.last?.flows : undefined));
  const flows = (hasProcess && (outcome?.result.flows ?? withheld)) || [];
  const made = useStable(flows.map(({ from, to, by_source }) => ({ from, to, by_source })));
  if (outcome) rememberCopies(outcome.structure);
  const whole = useMemo(() => graphOf(design, made), [design, made]);
  const early = usePage(page, () => (isFoldable(whole) ? page.structure : undefined));
  const structure = useStable(outcome?.structure ?? early);
  const { cause, out = [], hurt_instances = [] } = outcome?.result ?? {};

  const needed = [...(cause?.chain ?? []), ...(cause?.culprits ?? []), ...openNames, selection?.split(".")[1] ?? ""];
  const around = structure ? needed.flatMap((name) => groupsAround(structure, name)) : [];
  const groups = new Set([...(cause?.chain.length ? [0] : (structure?.unfolded ?? [])), ...around, ...chosen.keys()]);
  const expanded = useStable(isFoldable(whole) ? [...groups].filter((group) => chosen.get(group) ?? true) : []);
  const graph = useMemo(() => fold(whole, structure, expanded), [whole, structure, expanded]);
  const positions = useMemo(
    () => positionsOf(design, graph, (!isFoldable(whole) && automatic) || new Map()),
    [design, whole, graph, automatic],
  );
  const open = useStable(
    graph.parts.flatMap(({ id, name, kind }) => (page.inside.isOpen(name, kind === "users") ? id : [])),
  );
  const struck = useStable([
    ...new Set([...out, ...hurt_instances].flatMap(([name, , , why]) => (why === "off" ? [] : name))),
  ]);
  const input = useMemo(
    () => ({ design, whole, graph, positions, structure, log, open, struck, isUpright }),
    [design, whole, graph, positions, structure, log, open, struck, isUpright],
  );
  const contents = useMemo(() => input.graph.parts.map((part) => contentsOf(part, input)), [input]);
  const resting = useMemo(() => new Scene(input, contents, null), [input, contents]);
  const scene = useMemo(
    () => (dragged ? new Scene(input, contents, dragged) : resting),
    [input, contents, dragged, resting],
  );
  const toggleFold = ({ group, more }: Fold) => setChosen((old) => new Map(old).set(group, more > 0));
  return { ...input, scene, resting, setDragged, toggleFold };
}
