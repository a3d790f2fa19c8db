// Tables of text, as `html_report/markup.py` writes them into a report.

import type { Reply, Table, Tables } from "../data/protocol";
import { make } from "./dom";

function tableElement({ title, headers, rows, names, caption }: Table) {
  const row = (cells: string[], tag: "th" | "td") =>
    make(
      "tr",
      {},
      ...cells.map((text, at) => make(text ? tag : "td", at < names ? {} : { className: "number" }, text)),
    );
  const table = make(
    "table",
    {},
    title ? make("caption", {}, title) : null,
    headers.some(Boolean) ? make("thead", {}, row(headers, "th")) : null,
    make("tbody", {}, ...rows.map((cells) => row(cells, "td"))),
  );
  const below = caption ? make("p", { className: "soft" }, caption) : null;
  return make("div", { className: "text-table", tabIndex: 0 }, table, below);
}

/** Return the notes and the tables of a reply, or its error. */
export function tableElements({ tables = [], notes = [], error }: Reply<Partial<Tables>>) {
  const sentences = (error ? [error] : notes).map((text) => make("p", {}, text));
  return [...sentences, make("div", { className: "tables" }, ...tables.map(tableElement))];
}
