// Connects React components to the page's events.

import { useCallback, useEffect, useMemo, useState, useSyncExternalStore } from "react";
import type { MachinePicture, Result, Structure } from "../data/protocol";
import type { Page, PageEvent } from "../state/page";

export interface Outcome {
  result: Result;
  structure: Structure;
}

const EVENTS: PageEvent[] = ["opened", "state", "structure", "result", "clock", "part", "inside"];

/** Return a value of the page, and render again when it changes. */
export function usePage<T>(page: Page, read: () => T) {
  const subscribe = useCallback(
    (listener: () => void) => {
      const stops = EVENTS.map((event) => page.on(event, listener));
      return () => stops.map((stop) => stop());
    },
    [page],
  );
  return useSyncExternalStore(subscribe, read);
}

/** Return the last complete result, with the structure that it belongs to. */
export function useOutcome(page: Page, isBlank = false) {
  const result = usePage(page, () => (isBlank || page.isPredicting ? null : page.last));
  return useMemo(() => (result && page.structure ? { result, structure: page.structure } : undefined), [result, page]);
}

/** Return a ref, and the size of the element that gets it. */
export function useSize() {
  const [size, setSize] = useState<DOMRectReadOnly>();
  const ref = useCallback((element: HTMLDivElement) => {
    const observer = new ResizeObserver(([{ contentRect }]) => setSize(contentRect.width ? contentRect : undefined));
    observer.observe(element);
    return () => observer.disconnect();
  }, []);
  return [ref, size] as const;
}

/** Return the machines of the variant that the selected one is compared with, and its results once they are known. */
export function useReference(page: Page, variant: string | null) {
  const result = usePage(page, () => (page.isPredicting ? null : page.before));
  const [found, setFound] = useState<{ variant: string; machines?: MachinePicture; outcome?: Outcome }>();
  useEffect(() => {
    if (!variant) return setFound(undefined);
    let isCurrent = true;
    page.request(page.source.structure(page.stateOfOther(variant))).then((structure) => {
      if (!isCurrent || !structure || structure.error) return;
      setFound({ variant, machines: structure.machines, outcome: result ? { result, structure } : undefined });
    });
    return () => {
      isCurrent = false;
    };
  }, [page, variant, result]);
  return found?.variant === variant ? { machines: found.machines, outcome: result ? found.outcome : undefined } : {};
}

/** Return the key of the slider that has the pointer or the focus. */
export function usePointedControl() {
  const [key, setKey] = useState("");
  useEffect(() => {
    const stop = new AbortController();
    const follow = ({ target }: Event) =>
      setKey((target as Element).closest<HTMLElement>("[data-key]")?.dataset.key ?? "");
    for (const event of ["pointerover", "focusin"])
      document.body.addEventListener(event, follow, { signal: stop.signal });
    return () => stop.abort();
  }, []);
  return key;
}
