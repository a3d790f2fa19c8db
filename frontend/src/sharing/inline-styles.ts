// Copies the charts and the canvas as SVG with their styles inlined, so that the copy needs no style sheet.

import { boundsOf, padded } from "../canvas/board/geometry";
import type { Frame } from "../canvas/model/zones";
import { svg } from "../common/drawing";

const INHERITED = [
  ...["fill", "fill-opacity", "fill-rule", "stroke", "stroke-opacity", "stroke-width", "stroke-dasharray"],
  ...["stroke-linecap", "stroke-linejoin", "paint-order", "marker-start", "marker-end", "text-anchor"],
  ...["dominant-baseline", "font-family", "font-size", "font-weight", "font-style"],
];
const DASHES: Record<string, number> = { dashed: 3, dotted: 1 }; // in border widths
const FOR_THE_PAGE = /^(class|style|role|tabindex|opacity|aria-.*|data-.*)$/;

// `element` is a group, `width` by `height`; null where nothing is drawn.
export function standalone(place: Element) {
  const layers = [...place.querySelectorAll("svg:not(svg svg)")]
    .map((layer) => ({ layer, box: layer.getBoundingClientRect() }))
    .filter(({ box }) => box.width && box.height);
  if (!layers.length) return null;
  const edge = (side: "left" | "top" | "right" | "bottom", pick: typeof Math.min) =>
    pick(...layers.map(({ box }) => box[side]));
  const [left, top] = [edge("left", Math.min), edge("top", Math.min)];
  const element = svg("g", {});
  for (const { layer, box } of layers) {
    const copy = copied(layer, null, element);
    const at = { x: box.left - left, y: box.top - top, width: box.width, height: box.height };
    for (const [name, value] of Object.entries({ ...at, overflow: getComputedStyle(layer).overflowX }))
      copy?.setAttribute(name, String(value));
  }
  return { element, width: edge("right", Math.max) - left, height: edge("bottom", Math.max) - top };
}

/** Return the drawing of the selected variant in either view, or null if it is empty. */
export const shownDrawing = () =>
  document.querySelector(
    ":is(#selected, .view-choice ~ .machines) .react-flow__viewport:has(.card, .machine-picture rect)",
  );

/** Copy the whole drawing, whatever part of it is in view. Its HTML becomes rectangles and text. */
export function drawingCopy() {
  const viewport = shownDrawing();
  if (!viewport) return null;
  const zoom = new DOMMatrix(getComputedStyle(viewport).transform).a;
  const boxes = [...viewport.querySelectorAll(".react-flow__node, :is(path, rect, circle, text):not(defs *)")]
    .map((shape) => shape.getBoundingClientRect())
    .filter((box) => box.width || box.height);
  const { x, y, width, height } = padded(boundsOf(boxes), 24 * zoom);
  const element = svg("g", { transform: `translate(${-x} ${-y})` });
  copyBoxes(viewport, element, zoom);
  return { element, width, height };
}

function copyBoxes(original: Element, parent: SVGElement, zoom: number) {
  const looks = getComputedStyle(original);
  if (looks.display === "none" || looks.opacity === "0" || original.matches(".react-flow__handle, .opener")) return;
  const { x, y, width, height } = original.getBoundingClientRect();
  if (original instanceof SVGElement) {
    const copy = copied(original, null, svg("g", { transform: `translate(${x} ${y}) scale(${zoom})` }, parent));
    for (const [name, value] of Object.entries({
      width: width / zoom || 1,
      height: height / zoom || 1,
      overflow: "visible",
    }))
      copy?.setAttribute(name, String(value));
    return;
  }
  paintBox(looks, { x, y, width, height }, parent, zoom);
  for (const child of original.childNodes) {
    if (child instanceof Element) copyBoxes(child, parent, zoom);
    else if (child.textContent?.trim()) {
      const range = document.createRange();
      range.selectNode(child);
      const box = range.getBoundingClientRect();
      const font = { "font-size": zoom * parseFloat(looks.fontSize), "font-weight": looks.fontWeight };
      const text = child.textContent.replace(/^ /, "\u00a0");
      svg("text", { x: box.x, y: box.y + 0.8 * box.height, fill: plain(looks.color), ...font }, parent, text);
    }
  }
}

// Draw the background and the border of an HTML element. The corners of a clip path must be percentages.
function paintBox(looks: CSSStyleDeclaration, box: Frame, parent: SVGElement, zoom: number) {
  const border = zoom * parseFloat(looks.borderTopWidth);
  const fill = looks.backgroundColor === "rgba(0, 0, 0, 0)" ? "none" : plain(looks.backgroundColor);
  const rx = Math.min(zoom * parseFloat(looks.borderTopLeftRadius), box.height / 2);
  const dash = border * DASHES[looks.borderTopStyle] || "none";
  const stroke = { stroke: plain(looks.borderTopColor), "stroke-width": border, "stroke-dasharray": dash };
  if (looks.clipPath.startsWith("polygon")) {
    const shares = looks.clipPath.match(/[\d.]+/g)!.map((percent) => Number(percent) / 100);
    const points = shares.map((share, index) => (index % 2 ? box.y + share * box.height : box.x + share * box.width));
    svg("polygon", { points: points.join(" "), fill }, parent);
  } else if (border || fill !== "none") svg("rect", { ...box, rx, fill, ...stroke }, parent);
  const stripes = copyStripes(looks.backgroundImage, box, parent, zoom);
  if (stripes) svg("rect", { ...box, rx, fill: stripes }, parent);
}

// Return the fill for a repeating gradient with stops in pixels, or null for any other background.
function copyStripes(background: string, { x, y }: Frame, parent: SVGElement, zoom: number) {
  const degrees = background.match(/^repeating-linear-gradient\((\d+)deg/)?.[1];
  const stops = [...background.matchAll(/(\w+\([^()]*\)) ([\d.]+)px/g)];
  if (!degrees || !stops.length) return null;
  const [id, period] = [`stripes-${parent.childElementCount}`, Number(stops.at(-1)![2])];
  const gradientTransform = `translate(${x} ${y}) rotate(${Number(degrees) - 90})`;
  const axis = { x2: zoom * period, gradientUnits: "userSpaceOnUse", gradientTransform };
  const gradient = svg("linearGradient", { id, spreadMethod: "repeat", ...axis }, parent);
  for (const [, colour, at] of stops)
    svg("stop", { offset: Number(at) / period, "stop-color": plain(colour) }, gradient);
  return `url(#${id})`;
}

function copied(original: Element, above: CSSStyleDeclaration | null, parent: SVGElement) {
  const looks = getComputedStyle(original);
  if (original.matches(".link-handle")) return null;
  if (looks.display === "none" || (above?.visibility === "visible" && looks.visibility === "hidden")) return null;
  const copy = svg(original.localName, {}, parent);
  for (const { name, value } of original.attributes)
    if (!FOR_THE_PAGE.test(name) && !INHERITED.includes(name)) copy.setAttribute(name, value);
  for (const name of INHERITED) {
    const value = looks.getPropertyValue(name);
    if (value !== above?.getPropertyValue(name)) copy.setAttribute(name, plain(value));
  }
  if (looks.opacity !== "1") copy.setAttribute("opacity", looks.opacity);
  if (looks.transform !== "none" && !original.hasAttribute("transform"))
    copy.setAttribute("transform", looks.transform);
  for (const child of original.childNodes) {
    if (child instanceof SVGElement) copied(child, looks, copy);
    else copy.append(child.textContent!);
  }
  return copy;
}

// Graphics editors support less CSS than browsers: no `color(srgb …)`, and no quotes in `url(#…)`.
function plain(value: string) {
  const mixed = value.match(/^color\(srgb (\S+) (\S+) ([^\s)]+)(?: \/ (\S+))?\)$/);
  if (!mixed) return value.replace(/^url\(".*(#.*)"\)/, "url($1)");
  const parts = mixed.slice(1, 4).map((part) => Math.round(255 * Number(part)));
  return mixed[4] ? `rgba(${parts}, ${mixed[4]})` : `rgb(${parts})`;
}
