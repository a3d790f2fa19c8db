// The answer panel: headline result, cause, effect of the last change, one square per run, and notices.

import { make, setText, updateChildren } from "../common/dom";
import type { Result } from "../data/protocol";
import type { Page } from "../state/page";

const ANNOUNCE_AFTER_MS = 1200; // screen readers hear an answer once it has settled
const MOST_SQUARES = 16;

export function answer(root: HTMLElement, page: Page) {
  const text = make("span", {}, "Simulating …");
  const aside = make("small", { className: "aside" });
  const cause = make("p", { id: "cause" });
  const outlook = make("p", { id: "outlook", hidden: true });
  const change = make("div", { id: "change" });
  const foot = make("p", { id: "footnote" });
  const runs = make("div", { id: "runs", role: "group", "aria-label": "Runs", onkeydown: step });
  const spoken = make("p", { className: "visually-hidden", role: "status" });
  const notices = make("div", { id: "notices", role: "alert" });
  const headline = make("div", { id: "headline" }, make("h2", { id: "main-figure" }, text, aside), outlook);
  root.append(headline, cause, causeButton(page), change, runs, moreRunsButton(page), foot, notices, spoken);

  let announcement = 0;
  page.on("result", () => {
    if (!page.result) return;
    const result = page.last;
    root.classList.toggle("growing", page.result.growing || !page.isAnswered || page.notices.has("answer"));
    if (page.result.growing || !result) return;
    setText(text, result.answer.text);
    setText(aside, result.answer.aside);
    setText(outlook, result.outlook);
    outlook.hidden = !result.outlook;
    setText(cause, causeSentence(result) && `${causeSentence(result)}.`);
    cause.classList.toggle("trouble", Boolean(result.cause?.is_trouble));
    change.replaceChildren(...changed(result, page));
    foot.replaceChildren(...footnote(result));
    updateChildren(runs, squares(result, page));
    clearTimeout(announcement);
    announcement = setTimeout(() => setText(spoken, sentence(result)), ANNOUNCE_AFTER_MS);
  });
  page.on("state", () => root.classList.add("growing"));
  page.on("opened", () => page.last && root.classList.add("growing"));
  page.on("notice", () => notices.replaceChildren(...[...page.notices].map((notice) => bar(notice, page))));
}

/** Return the outcome of the reruns, or else the first row of Why if a flow is harmed. */
export const causeSentence = ({ cause }: Result) => cause?.sentence ?? "";

// Button that tests the cause with reruns. Nothing is rerun without it.
function causeButton(page: Page) {
  const title = "Rerun with one change at a time, to find the cause and a fix";
  const button = make("button", { id: "try-changes", title, hidden: true });
  const show = () => {
    button.hidden = !(page.can.act && page.last?.cause?.can_be_tested);
    button.ariaDisabled = String(page.isTestingCause);
    setText(button, page.isTestingCause ? "Trying changes …" : "Why? Try changes");
  };
  button.onclick = () => page.isTestingCause || page.testCause();
  for (const event of ["result", "state", "adding-runs"] as const) page.on(event, show);
  return button;
}

// Button that adds runs to an inconclusive comparison. It stays while it has the focus, and then shows the result.
function moreRunsButton(page: Page) {
  const isStuck = () => Boolean(page.last?.unsure) && page.last!.runs >= page.last!.of;
  const button = make("button", { id: "more-runs", hidden: true, onblur: () => show() });
  const show = () => {
    const isNeeded = page.isAddingRuns || isStuck();
    button.hidden = !page.can.act || !(isNeeded || button === document.activeElement);
    button.ariaDisabled = String(!isNeeded);
    setText(
      button,
      page.isAddingRuns
        ? "Running … Stop"
        : isNeeded
          ? "Run until conclusive"
          : `Conclusive after ${page.last?.runs} runs`,
    );
  };
  button.onclick = () => (page.isAddingRuns || isStuck()) && page.addRuns(!page.isAddingRuns);
  page.on("result", show);
  page.on("adding-runs", show);
  page.on("state", () => (button.hidden = true));
  return button;
}

const showEvidence = () =>
  document.querySelector<HTMLElement>("[aria-controls=evidence][aria-expanded=false]")?.click();

function chip(verdict: string) {
  return make("span", { className: `chip ${verdict.replaceAll(" ", "-")}` }, verdict);
}

function changed({ changed: change, runs, of: plannedRuns }: Result, page: Page) {
  if (change)
    return [
      make(
        "p",
        {},
        chip(change.verdict),
        make("b", { title: change.what }, change.what.replace("The scenario was edited. ", "")),
      ),
      make(
        "p",
        {},
        change.text,
        make("small", {}, change.interval && `; ${change.interval}`),
        make("button", { className: "link", title: "Show where the time went", onclick: showEvidence }, "Breakdown"),
      ),
    ];
  const compares = page.query.before && runs < plannedRuns;
  return [make("p", { className: "soft" }, compares ? "Comparing with the previous state …" : hint(page))];
}

function hint({ can, structure, info, state }: Page) {
  if (can.act) return "Change the system or move a slider. The simulation reruns with the same requests.";
  if (structure.knobs.length) return "Move a slider. Each position was simulated with the same requests.";
  return info.variants.length > 1 && state.variant === info.baseline
    ? "The other variants are compared with this one."
    : "";
}

// An alert takes precedence over the total of all changes, which is shown only if it differs from the last change.
function footnote({ stopped, alerts, changed, against_file: file }: Result) {
  const alert = stopped || alerts[0];
  if (alert) return [make("span", { className: "alert" }, alert)];
  if (!file || file.what === changed?.what) return [];
  return [`Compared with the file: ${file.verdict}, ${file.text}`];
}

// Reserve a square for every run up front, so that the layout does not shift when a run completes.
function squares(result: Result, page: Page) {
  const done = result.squares.map((square) => mark(square, result, page));
  const open = Array.from({ length: Math.max(0, result.of - done.length) }, () =>
    make("span", { className: "square" }),
  );
  const shown = [...done, ...open].slice(0, MOST_SQUARES);
  if (result.view >= MOST_SQUARES) shown[MOST_SQUARES - 1] = done[result.view];
  const title = "The figures above summarize all runs. The drawing shows the selected one.";
  return [make("span", { title }, result.of > MOST_SQUARES ? `${result.runs} runs` : "All runs"), ...shown];
}

// A report may hold time series for only some runs; the marks of the others are not clickable.
function mark({ replication, tone, text }: Result["squares"][number], { view, views }: Result, page: Page) {
  const looks = { className: `square ${tone}`, title: text, "aria-label": text };
  if (views && !views.includes(replication)) return make("span", { ...looks, role: "img" });
  const chosen = replication === view;
  const onclick = () => page.selectRun(replication);
  return make("button", { ...looks, "aria-pressed": chosen, tabIndex: chosen ? 0 : -1, onclick });
}

// The runs share a single tab stop; the arrow keys move between them.
function step(event: KeyboardEvent) {
  const ways: Record<string, "previousElementSibling" | "nextElementSibling"> = {
    ArrowLeft: "previousElementSibling",
    ArrowRight: "nextElementSibling",
  };
  const next = (event.target as Element)[ways[event.key]];
  if (!(next instanceof HTMLButtonElement)) return;
  event.preventDefault();
  next.focus();
}

function sentence(result: Result) {
  const { answer, outlook, changed } = result;
  const change = changed && `${changed.what}: ${changed.verdict}, ${changed.text}`;
  return [answer.text, outlook.slice(0, -1), causeSentence(result), change].filter(Boolean).join(". ");
}

function bar([topic, sentence]: [string, string], page: Page) {
  const close = make("button", { onclick: () => page.notice("", topic), "aria-label": "Close this notice" }, "×");
  return make("p", { className: `notice ${topic}` }, make("span", {}, sentence), close);
}
