// Adds the canvas to a live page. It is a separate script, so that the first answer does not wait for it.

import { make } from "./common/dom";
import type { LiveSource } from "./data/source";
import type { Page } from "./state/page";

const besideThisScript = (name: string) => new URL(name, import.meta.url).href;

// `address` returns the URL of one of the canvas's files.
export function liveTools(page: Page, source: LiveSource, address = besideThisScript): HTMLElement[] {
  const isEmpty = location.hash === "#new";
  document.documentElement.toggleAttribute("data-blank", isEmpty);
  const loading = loadCanvas(address).catch(() => page.notice("The canvas could not be loaded. Reload the page."));
  const stop = page.on("opened", async () => {
    stop();
    (await loading)?.mountCanvas(page, source, isEmpty);
  });
  return [];
}

async function loadCanvas(address: (name: string) => string): Promise<typeof import("./canvas")> {
  const styled = new Promise((onload, onerror) =>
    document.head.append(make("link", { rel: "stylesheet", href: address("canvas.css"), onload, onerror })),
  );
  const script: Promise<typeof import("./canvas")> = import(address("canvas.js"));
  const outline = fetch(address("schema-outline.json")).then((response) => response.json());
  const [canvas, nodes] = await Promise.all([script, outline, styled]);
  canvas.setSchemaOutline(nodes);
  return canvas;
}
