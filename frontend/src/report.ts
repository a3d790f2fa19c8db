// Entry point of a static report: starts the page with the data embedded in the file.

import { createElement } from "react";
import { createRoot } from "react-dom/client";
import { start } from "./app";
import { graphOf } from "./canvas/model/graph";
import { Designs, ReportViewer } from "./canvas/viewer";
import { make } from "./common/dom";
import type { ReportData } from "./data/protocol";
import { reportSource, unpack } from "./data/report-source";
import { Page } from "./state/page";
import { showView } from "./state/view";

const MOST_PARTS = 12; // the names of more would be too small beside the plot

const data: ReportData = await unpack(document.getElementById("baked")!);
start(reportSource(data), (page) => {
  linkSummary(page);
  drawDesigns();
  const root = createRoot(document.getElementById("canvas")!);
  page.on("opened", () => root.render(createElement(ReportViewer, { page, drawing: data.drawing })));
  return [];
});

// A question about two variants compares them, so both are drawn beside the summary's plot.
function drawDesigns() {
  const [first, second, ...others] = data.drawing.variants.map(([, design]) =>
    graphOf({ ...design, ...data.drawing.common }),
  );
  if (!second || others.length || Math.max(first.parts.length, second.parts.length) > MOST_PARTS) return;
  const place = make("div", { id: "designs" });
  document.querySelector("#summary .image")!.append(place);
  const page = new Page(reportSource(data)); // its own, so that the parts opened in the picture stay closed here
  createRoot(place).render(createElement(Designs, { page, drawing: data.drawing }));
}

// The summary's links, and an address that names a view, lead to the picture below it.
function linkSummary(page: Page) {
  const showPicture = () => document.getElementById("header")!.scrollIntoView();
  if (location.hash.length > 1 && location.hash !== "#answer") showPicture();
  addEventListener("hashchange", showPicture);
  for (const link of document.querySelectorAll<HTMLElement>("#summary [data-variant]"))
    link.onclick = async (event) => {
      event.preventDefault();
      showPicture();
      await showView(page, { variant: link.dataset.variant });
      page.clock.begin();
    };
}
