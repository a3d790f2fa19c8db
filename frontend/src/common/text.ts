// Measures and wraps text in the page's font, for drawings that make room for their labels.

const REFERENCE_PX = 100;
const MAX_CACHED = 20_000;
const ruler = document.createElement("canvas").getContext("2d")!;
const widths = new Map<string, number>();
let family = "";

export function textWidth(text: string, size: number, isBold = false) {
  const key = `${isBold} ${text}`;
  if (!widths.has(key)) {
    if (widths.size > MAX_CACHED) widths.clear();
    family ||= getComputedStyle(document.body).fontFamily;
    ruler.font = `${isBold ? 620 : 400} ${REFERENCE_PX}px ${family}`;
    widths.set(key, ruler.measureText(text).width / REFERENCE_PX);
  }
  return widths.get(key)! * size;
}

/** Break a text into lines, at spaces where possible. */
export function wrap(text: string, width: number, size: number, isBold = false): string[] {
  if (text.length < 2 || textWidth(text, size, isBold) <= width) return [text];
  let length = Math.ceil((text.length * width) / textWidth(text, size, isBold));
  while (length > 1 && textWidth(text.slice(0, length), size, isBold) > width) length--;
  const space = text.lastIndexOf(" ", length);
  const end = space > 0 ? space : Math.max(length, 1);
  return [text.slice(0, end), ...wrap(text.slice(end).trimStart(), width, size, isBold)];
}
