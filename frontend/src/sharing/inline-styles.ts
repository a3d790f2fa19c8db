// Copies the SVG drawings in a part of the page with their styles inlined, so that the copy needs no style sheet.

import { svg } from "../common/drawing";

const INHERITED = [
  ...["fill", "fill-opacity", "fill-rule", "stroke", "stroke-opacity", "stroke-width", "stroke-dasharray"],
  ...["stroke-linecap", "stroke-linejoin", "paint-order", "marker-start", "marker-end", "text-anchor"],
  ...["dominant-baseline", "font-family", "font-size", "font-weight", "font-style"],
];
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

function copied(original: Element, above: CSSStyleDeclaration | null, parent: SVGElement) {
  const looks = getComputedStyle(original);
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
