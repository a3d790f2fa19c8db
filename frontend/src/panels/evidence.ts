// The panel Evidence: the summary's lines, and the tables of `dsim compare`.

import { make } from "../common/dom";
import type { Result, ScenarioInfo } from "../data/protocol";
import type { Page } from "../state/page";
import { fetchedTables } from "./fetched-tables";

export function evidence(root: HTMLElement, page: Page) {
  const [list, tables] = [make("dl"), make("div")];
  root.append(list, tables);
  page.on("result", () => page.last && list.replaceChildren(...lines(page.last, page.info)));
  const fetch = fetchedTables(
    tables,
    page,
    () => !root.hidden,
    (query) => page.source.tables({ ...query, period: null }),
  );
  page.on("evidence", fetch);
}

function lines(result: Result, { texts, notes = [] }: ScenarioInfo) {
  const all = [...result.alerts.map((alert) => ["Note", alert]), ...result.lines];
  all.push(...notes.map((note) => ["Note", note]));
  if (texts.look_at) all.push(["Explained", `By the author, for the scenario without your changes: ${texts.look_at}`]);
  return all.map(([name, value]) => make("div", {}, make("dt", {}, name), make("dd", {}, value)));
}
