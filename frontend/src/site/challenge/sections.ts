// The parts of a challenge's guide: its goals, prediction, hints and grade.

import { makeDialog } from "../../common/dialog";
import { make, setText } from "../../common/dom";
import { tableElements } from "../../common/table";
import { copyLink } from "../../sharing/share-dialog";
import type { Challenge, Grade, GradedTest, Score } from "../protocol";

const keepUnits = (text: string) => text.replace(/(?<=\d) (?=%|(m?s|min)\b)/g, "\u00a0");
export const sentence = (text: string) => make("p", {}, keepUnits(text.trim().replace(/[^.?!]$/, "$&.")));

export const goalCards = ({ goals }: Challenge, scores: Score[] = [], graded: Grade["scores"] = []) =>
  goals.map(({ label, limit }, index) => {
    const { value = "?", detail = "", is_met = null } = graded[index] ?? scores[index] ?? {};
    const [className, mark] = is_met === null ? ["", ""] : is_met ? ["passed", "✓ "] : ["failed", "✗ "];
    const parts = [make("span", {}, label), make("b", {}, mark + value), make("small", {}, `goal ${limit}`)];
    return make("li", { className, title: detail }, ...parts);
  });

export function predictionForm(
  { question, units }: NonNullable<Challenge["prediction"]>,
  submit: (value: string) => void,
) {
  const max = units[0] === "%" ? 100 : 1e9;
  const amount = make("input", { type: "number", id: "predicted", required: true, min: 0, max, step: "any" });
  const unit = make("select", { "aria-label": "Unit" }, ...units.map((text) => make("option", {}, text)));
  const onsubmit = (event: Event) => {
    event.preventDefault();
    submit(amount.valueAsNumber + unit.value);
  };
  return make(
    "form",
    { className: "note", onsubmit },
    make("h2", {}, "Predict first"),
    make("label", { htmlFor: amount.id }, question),
    make(
      "p",
      { className: "actions" },
      amount,
      units.length > 1 ? unit : units[0],
      make("button", { className: "main" }, "Show the result"),
    ),
  );
}

/** Return the list of hints, and the button that adds the next one. */
export function hintList(hints: string[]) {
  const [list, button] = [
    make("ol", { id: "hints", "aria-live": "polite" }),
    make("button", { hidden: !hints.length }),
  ];
  const label = () => setText(button, `Hint ${Math.min(list.children.length + 1, hints.length)} of ${hints.length}`);
  button.onclick = () => {
    list.append(make("li", { className: "note" }, sentence(hints[list.children.length])));
    list.lastElementChild!.scrollIntoView({ block: "nearest" });
    button.disabled = list.children.length === hints.length;
    label();
  };
  label();
  return { list, button };
}

export const passedCount = ({ tests }: Grade) =>
  `${tests.filter(({ passed }) => passed).length} of ${tests.length} tests`;

// The guide's column is too narrow for tables.
function showMeasurements({ test, tables }: GradedTest) {
  const dialog = makeDialog(`When ${test}`, ...tableElements({ tables }));
  dialog.onclose = () => dialog.remove();
  dialog.showModal();
}

/** Without `replay`, as while the grading goes on, the item has no button. */
export const testItem = (test: GradedTest, replay?: (test: GradedTest) => void) =>
  make(
    "li",
    { className: test.passed ? "passed" : "failed" },
    make("b", {}, test.passed ? "✓ " : "✗ ", test.test === "budget" ? "Budget" : keepUnits(`When ${test.test}`)),
    replay && test.overrides.length ? make("button", { onclick: () => replay(test) }, "Replay") : null,
    make("small", {}, test.measured),
    test.cause ? make("p", { className: "cause" }, make("strong", {}, "Observed: "), keepUnits(test.cause)) : null,
    test.steps.length ? make("pre", {}, test.steps.join("\n")) : null,
    test.tables.length ? make("button", { onclick: () => showMeasurements(test) }, "Measurements") : null,
  );

export function gradeReport(grade: Grade, replay: (test: GradedTest) => void) {
  const verdict = `${grade.status === "passed" ? "Solved" : "Not yet"}: passed ${passedCount(grade)}`;
  const explanation = [make("h3", {}, "The solution explained"), sentence(grade.explanation)];
  return [
    make("h2", { className: grade.status }, verdict),
    ...(grade.explanation ? [make("div", { className: "note" }, ...explanation)] : []),
    make("ul", {}, ...grade.tests.map((test) => testItem(test, replay))),
  ];
}

export function handIn(name: string, text: string, fragment: string | null) {
  const href = `data:text/plain;charset=utf-8,${encodeURIComponent(text)}`;
  const download = make("a", { href, download: name }, `download ${name}`);
  return make(
    "div",
    { className: "hand-in" },
    make("p", {}, "Hand in this link, or ", download, "."),
    linkRow(fragment, "Link to your solution"),
  );
}

export function linkRow(fragment: string | null, label: string) {
  if (!fragment) return make("p", {}, "This is too large for a link. Send the file.");
  const [status, value] = [make("span", { role: "status" }), location.origin + location.pathname + fragment];
  const link = make("input", { type: "text", readOnly: true, value, "aria-label": label });
  link.onfocus = () => link.select();
  return make(
    "p",
    { className: "actions" },
    make("button", { onclick: () => copyLink(link, status) }, "Copy link"),
    link,
    status,
  );
}

const OPERATIONS = {
  'await self.call(peer, "method", …, timeout=0.5)': "returns the peer's result, or raises sim.CallError",
  'self.send(peer, "method", …)': "sends a one-way message",
  "self.every(seconds, f), self.after(seconds, f)": "start timers; asyncio also runs in simulated time",
  "self.disk[key], await self.disk.sync()": "only what was synced survives a crash",
  'self.redis("cache"), self.postgres("db"), self.etcd()': "return a client, if the lab has that store",
  "self.name, self.peers, self.members, self.sender": "say who is who",
};

export function labReference() {
  const rows = Object.entries(OPERATIONS).map(([code, text]) => make("p", {}, make("code", {}, code), ` ${text}`));
  return make("details", { id: "operations" }, make("summary", {}, "What a process can do"), ...rows);
}
