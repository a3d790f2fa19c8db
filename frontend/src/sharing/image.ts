// Exports the page as one self-contained image: question, answer, cause, system diagram, charts and key metrics.

import type { Size } from "../canvas/board/geometry";
import { clock, svg } from "../common/drawing";
import type { Result } from "../data/protocol";
import { causeSentence } from "../panels/answer";
import type { Page } from "../state/page";
import { drawingCopy, standalone } from "./inline-styles";

const WIDTH = 1280;
const MARGIN = 32;
const INNER = WIDTH - 2 * MARGIN;
const SIDE_BY_SIDE_UP_TO = 4; // maximum aspect ratio of both drawings together
const LABELS = 130; // width of the metric labels
const CAPTION = { size: 30, weight: 600 };
const SHARPNESS = 2; // PNG pixels per SVG pixel

export function pageImage(page: Page, caption = "") {
  const { info } = page;
  const last = page.last!;
  const { answer, against_file, changed } = last;
  const cause = causeSentence(last);
  const sheet = new Sheet();
  const question = info.question || info.texts.question;
  const title = info.title || info.scenario;
  svg("title", {}, sheet.root).textContent = [question || title, answer.text, cause].filter(Boolean).join(" – ");
  if (caption) sheet.write(caption, CAPTION);
  if (question) sheet.write(title, { size: 16, colour: "--soft" });
  sheet.write(question || title, { size: 22, weight: 600 });
  sheet.write(answer.text, { size: 34, weight: 700, above: 8 });
  if (answer.aside) sheet.write(answer.aside, { size: 20, colour: "--soft" });
  if (cause) sheet.write(`${cause}.`, { size: 20, above: 6 });
  const change = against_file ?? changed;
  if (change) sheet.write(`${change.what}: ${change.verdict}, ${change.text}`, { size: 18, weight: 600, above: 6 });
  for (const alert of last.alerts) sheet.write(alert, { size: 16, colour: "--bad-text", above: 4 });
  sheet.draw([drawingCopy(), standalone(document.getElementById("charts")!)].filter((drawing) => drawing !== null));
  for (const [name, value] of last.lines) if (value !== cause) sheet.figure(name, value);
  sheet.write(origin(page, last), { size: 14, colour: "--soft", above: 12 });
  return sheet.finish();
}

/** Return an image of one figure, with nothing but its caption. */
export function slideImage(name: string, figure: Size & { element: SVGElement }, caption: string) {
  const sheet = new Sheet(Math.ceil(Math.min(figure.width / figure.height, 1) * INNER) + 2 * MARGIN);
  svg("title", {}, sheet.root, caption || name);
  if (caption) sheet.write(caption, CAPTION);
  sheet.draw([figure]);
  return sheet.finish();
}

function origin({ info, state, clock: { time_s } }: Page, last: Result) {
  const variant = info.variants.length > 1 ? `, variant ${state.variant}` : "";
  const changes = Object.entries(state.set)
    .map(([key, value]) => `, ${key}=${value}`)
    .join("");
  const runs = `${last.runs} ${last.runs > 1 ? "runs" : "run"}`;
  return `Simulated by dsim: ${info.scenario}${variant}${changes}. ${runs}; the figures show run ${last.view + 1}, the system at ${clock(time_s)}.`;
}

// A page that is filled from the top down.
class Sheet {
  #looks = getComputedStyle(document.body);
  #ruler = document.createElement("canvas").getContext("2d")!;
  #y = MARGIN - 8;
  root = svg("svg", { role: "img", "font-family": this.#looks.fontFamily });

  #width;

  constructor(width = WIDTH) {
    this.#width = width;
    svg("rect", { width: "100%", height: "100%", fill: this.#looks.backgroundColor }, this.root);
  }

  write(
    words: string,
    {
      size,
      weight = 400,
      colour = "--ink",
      above = 0,
      x = MARGIN,
    }: { size: number; weight?: number; colour?: string; above?: number; x?: number },
  ) {
    const fill = this.#looks.getPropertyValue(colour).trim();
    this.#ruler.font = `${weight} ${size}px ${this.#looks.fontFamily}`;
    this.#y += above;
    for (const line of this.#lines(words, this.#width - MARGIN - x)) {
      svg("text", { x, y: this.#y + size, fill, "font-size": size, "font-weight": weight }, this.root).textContent =
        line;
      this.#y += Math.round(1.35 * size);
    }
  }

  #lines(words: string, width: number) {
    const lines: string[] = [];
    for (const word of words.trim().split(/\s+/)) {
      const longer = `${lines.at(-1)} ${word}`;
      if (lines.length && this.#ruler.measureText(longer).width <= width) lines[lines.length - 1] = longer;
      else lines.push(word);
    }
    return lines;
  }

  figure(name: string, value: string) {
    const y = this.#y;
    this.write(name, { size: 16, colour: "--soft" });
    this.#y = y;
    this.write(value, { size: 16, x: MARGIN + LABELS });
  }

  // Draw side by side at equal height, or stacked if that would make the drawings too small.
  draw(drawings: (Size & { element: SVGElement })[]) {
    const shape = (row: (Size & { element: SVGElement })[]) =>
      row.reduce((sum, { width, height }) => sum + width / height, 0);
    for (const row of shape(drawings) <= SIDE_BY_SIDE_UP_TO ? [drawings] : drawings.map((one) => [one])) {
      const height = Math.min((INNER - MARGIN * (row.length - 1)) / shape(row), INNER);
      let x = MARGIN;
      for (const one of row) {
        const scale = height / one.height;
        svg("g", { transform: `translate(${x} ${this.#y + 16}) scale(${scale})` }, this.root).append(one.element);
        x += scale * one.width + MARGIN;
      }
      this.#y += Math.ceil(height) + 32;
    }
  }

  finish() {
    const height = this.#y + MARGIN - 8;
    for (const [name, value] of Object.entries({ width: this.#width, height, viewBox: `0 0 ${this.#width} ${height}` }))
      this.root.setAttribute(name, String(value));
    return this.root;
  }
}

// XML cannot hold control characters, which text from the scenario file may contain.
// biome-ignore-start lint/suspicious/noControlCharactersInRegex: they are removed here
const xml = (picture: SVGElement) =>
  new XMLSerializer()
    .serializeToString(picture)
    .replaceAll(/[\0-\x08\v\f\x0e-\x1f]/g, "")
    .toWellFormed();
// biome-ignore-end lint/suspicious/noControlCharactersInRegex: see above

export function asSvg(picture: SVGElement) {
  return new Blob([xml(picture)], { type: "image/svg+xml" });
}

export async function asPng(picture: SVGElement) {
  const image = new Image();
  image.src = `data:image/svg+xml,${encodeURIComponent(xml(picture))}`;
  await image.decode();
  const canvas = new OffscreenCanvas(SHARPNESS * image.width, SHARPNESS * image.height);
  canvas.getContext("2d")!.drawImage(image, 0, 0, canvas.width, canvas.height);
  return canvas.convertToBlob();
}
