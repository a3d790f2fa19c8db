// Entry point of a static report: starts the page with the data embedded in the file.

import { createElement } from "react";
import { createRoot } from "react-dom/client";
import { start } from "./app";
import { ReportViewer } from "./canvas/viewer";
import type { ReportData } from "./data/protocol";
import { reportSource, unpack } from "./data/report-source";

const data: ReportData = await unpack(document.getElementById("baked")!);
start(reportSource(data), (page) => {
  const root = createRoot(document.getElementById("canvas")!);
  page.on("opened", () => root.render(createElement(ReportViewer, { page, drawing: data.drawing })));
  return [];
});
