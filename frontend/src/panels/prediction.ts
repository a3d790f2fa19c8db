// Asks for a prediction before showing the result, if the scenario has a question. Skippable; shown once per session.

import { make } from "../common/dom";
import type { ScenarioInfo } from "../data/protocol";
import type { Page } from "../state/page";
import { loadStored, store } from "../state/storage";

// Resolve when results may be shown: immediately if there is no question, or if it was answered or skipped before.
export async function askPrediction(page: Page) {
  const { texts, path, title, variants } = page.info;
  if (!texts.question || ["#answer", "#new"].includes(location.hash)) return;
  const key = `prediction of ${path}`;
  let expected = loadStored("sessionStorage", key);
  if (expected === null) {
    // A question about two variants compares them, so both are drawn.
    const other = page.can.act && variants.length === 2 && variants.find((name) => name !== page.state.variant);
    page.reference = other || null;
    page.withholdResults(true);
    expected = await ask(title, texts);
    if (other && expected !== null) page.change("the comparison", (state) => (state.variant = other));
    else page.reference = null;
    page.withholdResults(false);
    store("sessionStorage", key, expected ?? "");
  }
  if (!expected && !texts.look_at) return;
  const shown = reminder(texts.question, expected ?? "", texts.look_at);
  document.getElementById("picture")!.before(shown);
  page.on("opened", () => page.info.texts.question !== texts.question && shown.remove());
}

// Resolve to null if the user skips the question. The drawing stays visible beside it.
function ask(title: string, texts: ScenarioInfo["texts"]): Promise<string | null> {
  const expected = make("textarea", { id: "expected", rows: 2, spellcheck: false });
  const look = make("button", { className: "main" }, "Show what happens");
  const dialog = make(
    "dialog",
    { className: "prediction", "aria-labelledby": "question" },
    make("p", { className: "soft" }, title),
    make("h2", { id: "question" }, texts.question),
    make("p", {}, texts.predict ?? ""),
    make("label", { htmlFor: "expected" }, "Write down what you expect, then look."),
    expected,
    make("form", { method: "dialog" }, look, make("button", { value: "skip" }, "Skip")),
  );
  document.body.append(dialog);
  dialog.show(); // not modal, so that the drawings can be zoomed and their view switched
  expected.focus();
  dialog.onkeydown = (event) => {
    if (event.key === "Escape" || (event.key === "Enter" && !event.shiftKey && event.target === expected)) {
      event.preventDefault();
      dialog.close();
    }
  };
  return new Promise((open) => {
    dialog.onclose = () => {
      dialog.remove();
      open(dialog.returnValue === "skip" ? null : expected.value.trim());
    };
  });
}

// Show the user's prediction beside the answer to the question. After a skipped question, the answer waits for a click.
function reminder(question: string, expected: string, lookAt = "") {
  const answer = make("p", { id: "look-at" }, make("b", {}, "Answer: "), lookAt);
  const button = make("button", { "aria-controls": "look-at", hidden: !lookAt });
  const show = (isShown: boolean) => {
    answer.hidden = !isShown || !lookAt;
    button.ariaExpanded = String(isShown);
    button.textContent = isShown ? "Hide the answer" : "Show the answer";
  };
  button.onclick = () => show(Boolean(answer.hidden));
  show(Boolean(expected));
  const first = expected ? [make("span", { className: "soft" }, "You expected: "), expected] : [question];
  return make("section", { id: "lesson", "aria-label": "Your prediction" }, make("p", {}, ...first), button, answer);
}
