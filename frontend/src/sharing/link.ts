// Encodes the page state (scenario, variant, sliders, faults and clock time) in a URL fragment after `#link=`. A link
// is untrusted input: it is validated here and by the server before use.

import type { Control, Link, ScenarioFile } from "../data/protocol";
import type { Page } from "../state/page";
import { parseView } from "../state/view";

/** A link of any other shape makes `checked` throw. */
interface UncheckedLink {
  file: { id: unknown; name: unknown; text?: unknown; changes: unknown[] };
  state: { variant: unknown; set: object; acts: Record<string, unknown>[]; sliders?: object };
  challenge?: UncheckedLink["file"];
  labels?: object;
  shown?: object;
  at_s: unknown;
  view: unknown;
}

const MARK = "#link=";
export const FILE_MARK = "#file=";
const VERSION = 1;
const LARGEST = 80_000; // bytes of JSON, as in link.py
const DAMAGED = "This link is damaged, perhaps truncated. Ask for it again.";
const TOO_LARGE = `This link holds more than ${LARGEST.toLocaleString("en")} bytes, which is too much. Ask for the file.`;

export const isLink = (address: string) => address.includes(MARK);

export const fragmentOf = (address: string) => MARK + address.split(MARK)[1].replaceAll(/\s/g, "");

// A scenario that is too large is omitted; the link then works only where that scenario is already open.
export async function writeLink(page: Page) {
  const { state, info, clock, last, structure } = page;
  const label = ({ key, positions }: Control) => [key, positions.find(({ value }) => value === state.set[key])?.label];
  const labels = Object.fromEntries(structure?.knobs.map(label) ?? []);
  const { open, hiddenTopics } = page.inside;
  const shown = {
    show: page.shown,
    open: String([...open]),
    hide: String([...hiddenTopics]),
    speed: String(clock.speed),
  };
  const link = {
    version: VERSION,
    file: info.file,
    state,
    labels,
    shown,
    at_s: clock.time_s,
    view: last?.view,
  };
  const isWhole = new Blob([JSON.stringify(link)]).size <= LARGEST;
  const fragment = MARK + (await pack(isWhole ? link : { ...link, file: { id: info.file.id } }));
  return { address: location.href.split("#")[0] + fragment, isWhole };
}

// Return the fragment that opens a scenario or challenge file on a site, or null if the file is too large.
export async function fileFragment(file: ScenarioFile) {
  const link = { version: VERSION, file };
  return new Blob([JSON.stringify(link)]).size <= LARGEST ? FILE_MARK + (await pack(link)) : null;
}

/** The state of a solution whose text says everything. */
export const UNCHANGED = { variant: "", set: {}, acts: [] };

// Return the fragment that opens a challenge with a solution, or null if they are too large.
export async function solutionFragment(challenge: ScenarioFile, solution: ScenarioFile) {
  const link = { version: VERSION, file: { ...solution, id: "" }, challenge, state: UNCHANGED, at_s: 0 };
  return new Blob([JSON.stringify(link)]).size <= LARGEST ? MARK + (await pack(link)) : null;
}

async function pack(link: object) {
  const json = JSON.stringify(link);
  const packed = await new Response(new Blob([json]).stream().pipeThrough(new CompressionStream("gzip"))).arrayBuffer();
  const letters = btoa(Array.from(new Uint8Array(packed), (byte) => String.fromCharCode(byte)).join(""));
  return letters.replaceAll("+", "-").replaceAll("/", "_").replaceAll("=", "");
}

// Return null if the URL has no link, or an object with `error` if the link is invalid.
export async function readLink(address: string): Promise<Link | { error: string } | null> {
  return isLink(address) ? decode(fragmentOf(address).slice(MARK.length), checked) : null;
}

export async function readFileLink(fragment: string) {
  return fragment.startsWith(FILE_MARK)
    ? decode(fragment.slice(FILE_MARK.length).split("&")[0], ({ file }) => checkedFile(file))
    : null;
}

async function decode<T>(letters: string, check: (link: UncheckedLink) => T): Promise<T | { error: string }> {
  try {
    const json = await unpacked(letters);
    if (json === null) return { error: TOO_LARGE };
    const link = JSON.parse(json);
    if (link.version > VERSION)
      return { error: "This link was made by a newer dsim. Install that version to open it." };
    return check(link);
  } catch {
    return { error: DAMAGED };
  }
}

// Return null as soon as the output is too large: a short link may decompress to gigabytes.
async function unpacked(letters: string) {
  if (letters.length > 2 * LARGEST) return null;
  const packed = Uint8Array.from(atob(letters.replaceAll("-", "+").replaceAll("_", "/")), (one) => one.charCodeAt(0));
  const reader = new Blob([packed]).stream().pipeThrough(new DecompressionStream("gzip")).getReader();
  const parts: Uint8Array<ArrayBuffer>[] = [];
  for (let size = 0; size <= LARGEST; size += parts.at(-1)!.length) {
    const { done, value } = await reader.read();
    if (done) return new Blob(parts).text();
    parts.push(value);
  }
  return null;
}

function must<T>(isRight: boolean, value: unknown) {
  if (!isRight) throw new TypeError("invalid link content");
  return value as T;
}

const text = (value: unknown) => must<string>(typeof value === "string", value);
const time = (value: unknown) => must<number>(typeof value === "number" && Number.isFinite(value) && value >= 0, value);
const count = (value: unknown) =>
  must<number>(typeof value === "number" && Number.isSafeInteger(value) && value >= 0, value);
const each = <T>(entries: object, check: (value: unknown) => T) =>
  Object.fromEntries(Object.entries(entries).map(([key, value]) => [key, check(value)]));

function act(given: Record<string, unknown>) {
  const times = { at_s: time(given.at_s), for_s: given.for_s == null ? null : time(given.for_s) };
  return { do: text(given.do), target: text(given.target), ...times, ...(given.zone ? { zone: true } : {}) };
}

function checkedFile(file: UncheckedLink["file"]): ScenarioFile {
  return { name: text(file.name), text: text(file.text), changes: file.changes.map(text) };
}

function checked({ file, challenge, state, labels, shown, at_s, view }: UncheckedLink): Link {
  const sliders = state.sliders ? { sliders: each(state.sliders, count) } : {};
  return {
    id: text(file.id),
    file: "text" in file ? checkedFile(file) : null,
    challenge: challenge && checkedFile(challenge),
    state: { variant: text(state.variant), set: each(state.set, text), acts: state.acts.map(act), ...sliders },
    labels: each(labels ?? {}, text),
    shown: parseView(each(shown ?? {}, text)),
    at_s: time(at_s),
    view: view == null ? null : count(view),
  };
}
