// A student's work on a challenge or a lab: the solution, its preview and its grade.

import { make, setText } from "../../common/dom";
import type { Link, Reply, ScenarioFile } from "../../data/protocol";
import { PythonEditor } from "../../editor/python-editor";
import { solutionFragment, UNCHANGED } from "../../sharing/link";
import { LOADING } from "../content";
import { conceal, place } from "../guided";
import { loadProgress, saveProgress } from "../progress";
import type { Challenge, Grade, GradedTest, Score, Shown, Solution } from "../protocol";
import { choiceForm } from "./choices";
import { Preview, startWorker } from "./preview";
import {
  goalCards,
  gradeReport,
  handIn,
  hintList,
  labReference,
  passedCount,
  predictionForm,
  sentence,
  testItem,
} from "./sections";

/** A solution that was handed to the grading. It has no grade until the grading ends. */
interface Submission {
  text: string;
  grade?: Grade;
}

interface Work {
  text: string;
  predicted: string;
  /** The last grade. It holds only for `task`, the text of the challenge at that time. */
  graded: Submission & { task: string };
}

export class Exercise {
  #file;
  #challenge;
  #worker;
  #preview;
  #text;
  #editor?: PythonEditor;
  #submission?: Submission;
  #scores?: Score[];
  /** A solution from a link may be someone else's, so it does not replace the visitor's own. */
  #isLinked = false;
  #queue: Promise<unknown> = Promise.resolve();

  #form = choiceForm((key, value) => this.#choose(key, value));
  #goals = make("ul", { id: "goals", "aria-label": "Goals" });
  #caption = make("p", { id: "caption" });
  #prediction = make("div", { id: "prediction", "aria-live": "polite" });
  #work = make("div", { id: "work" });
  #report = make("div", { id: "grade", "aria-live": "polite" });
  #problem = make("pre", { id: "problem", role: "alert" });
  #output = make("pre", { id: "output", tabIndex: 0 });
  #source = make("pre");
  #status = make("p", { id: "status", role: "status" });
  #actions = make("footer", { className: "actions" });
  #gradeButton = make("button", { className: "main", onclick: () => this.#grade() }, "Grade");

  constructor(file: ScenarioFile, start: Shown & { challenge: Challenge }, worker: ReturnType<typeof startWorker>) {
    const { challenge } = start;
    this.#file = file;
    this.#challenge = challenge;
    this.#worker = worker;
    this.#text = challenge.start.text;
    const showScores = (scores?: Score[]) => {
      this.#scores = scores;
      this.#showGoals();
    };
    this.#preview = new Preview(start, challenge.is_lab, () => this.#worker.simulator, showScores);
    const { page } = this.#preview;
    page.on("notice", () => page.notices.has("answer") && this.#showProblem(page.notices.get("answer")!));
    page.on("opened", showScores);
    showScores();

    const hints = hintList(challenge.hints);
    const parts = [this.#prediction, this.#work, this.#problem, this.#output, hints.list, this.#report];
    this.#actions.append(
      this.#status,
      hints.button,
      make("button", { onclick: () => this.#reset() }, "Reset"),
      this.#gradeButton,
    );
    place("guide").append(make("article", { tabIndex: 0 }, sentence(challenge.task), ...parts), this.#actions);
    place("guide").after(make("section", { id: "score", "aria-label": "Score" }, this.#goals, this.#caption));
  }

  open(link?: Link) {
    const { name, is_lab, prediction } = this.#challenge;
    const kept = loadProgress<Work>("challenge", name);
    const text = link?.file?.text ?? kept.text ?? this.#text;
    this.#isLinked = Boolean(link);
    this.#text = text;
    if (!link && kept.graded?.task === this.#file.text) this.#showSubmission(kept.graded);
    if (is_lab) return this.#openEditor(text);
    if (!prediction || link || kept.predicted) return this.#openForm(text, link);
    conceal("Predict first, then watch.");
    this.#actions.hidden = true;
    this.#prediction.append(predictionForm(prediction, (value) => this.#predict(value)));
  }

  async #predict(value: string) {
    this.#save({ predicted: value, label: "started" });
    this.#prediction.className = "note";
    setText(this.#prediction, `You predicted ${value}.`);
    await this.#openForm(this.#text);
    await this.#preview.page.answered();
    const reply = await this.#request<{ sentences: string[] }>("predict", { value });
    const [verdict, ...explanation] = reply.error ? [reply.error] : reply.sentences;
    this.#prediction.replaceChildren(
      make("details", { open: true }, make("summary", {}, verdict), ...explanation.map(sentence)),
    );
  }

  #openForm(text: string, link?: Link) {
    const source = make("details", {}, make("summary", { className: "soft" }, "The scenario as YAML"), this.#source);
    conceal("Simulating…");
    this.#actions.hidden = false;
    this.#work.append(make("h2", {}, "What you may change"), this.#form.root, source);
    this.#form.update(this.#challenge.start.choices);
    return this.#enqueue("Simulating…", async () => {
      const given = { text, changes: link?.file?.changes ?? [], state: link?.state ?? UNCHANGED };
      const restored = await this.#request<Solution>("restore", given);
      await this.#adopt(restored.error ? this.#challenge.start : restored);
      if (restored.error) this.#showProblem(`The saved solution cannot be opened. ${restored.error}`);
    });
  }

  #openEditor(text: string) {
    const host = make("div", { id: "code" });
    const run = make("button", { title: "Ctrl+Enter", onclick: () => this.#run() }, "Run");
    const stop = () => this.#worker.simulator.stop("Stopped. Run and Grade start the simulator again.");
    this.#gradeButton.before(make("button", { onclick: stop }, "Stop"), run);
    if (this.#isLinked)
      this.#work.append(
        make("p", { className: "note" }, "This code came with a link. Read it before you run it. Edits are not saved."),
      );
    this.#work.append(host, labReference());
    const change = () => this.#setText(this.#editor!.value);
    this.#editor = new PythonEditor(host, text, { change, run: () => run.click(), close: () => run.focus() });
    conceal("Press Run to watch your code.");
  }

  #choose(key: string, value: string) {
    return this.#enqueue("Simulating…", async () => {
      const solution = await this.#request<Solution>("choose", { key, value });
      if (!solution.error) await this.#adopt(solution);
      return solution.error ?? "";
    });
  }

  #reset() {
    const { start } = this.#challenge;
    if (!this.#editor) return this.#enqueue("Simulating…", () => this.#adopt(start));
    if (confirm("Replace your code with the starting code?")) this.#setText((this.#editor.value = start.text));
  }

  #adopt({ text, choices }: Solution) {
    this.#setText(text);
    this.#form.update(choices);
    setText(this.#source, text.replace(/^(#.*\n)+/, ""));
    return this.#show(text);
  }

  #setText(text: string) {
    if (text === this.#text) return;
    this.#text = text;
    this.#save({ text });
    this.#showGoals();
  }

  /** A grade counts only while the solution is the one that was graded. */
  #showGoals() {
    const current = this.#submission?.text === this.#text ? this.#submission : undefined;
    this.#report.classList.toggle("outdated", !current);
    this.#goals.replaceChildren(...goalCards(this.#challenge, this.#scores, current?.grade?.scores));
  }

  async #showSubmission(submission: Submission) {
    const [{ text, grade }, name] = [submission, this.#challenge.file_name];
    const fragment = await solutionFragment(this.#file, { name, text, changes: [] });
    const report = grade ? gradeReport(grade, (test) => this.#run(test)) : [];
    this.#submission = submission;
    this.#report.replaceChildren(...report, handIn(name, text, fragment));
    this.#showGoals();
    if (grade) this.#report.scrollIntoView({ block: "nearest" });
  }

  #run(test?: GradedTest) {
    return this.#enqueue("Simulating…", () => this.#show(this.#text, test));
  }

  async #show(text: string, test?: GradedTest) {
    const shown = await this.#request<Shown>("show", { text, overrides: test?.overrides, run: test?.run });
    setText(this.#output, shown.output ?? "");
    if (shown.error) return this.#showProblem(shown.error);
    const back = make("button", { onclick: () => this.#run() }, "Back to the preview");
    if (test) this.#caption.replaceChildren(make("b", {}, `Replay: ${test.test}. `), back);
    else setText(this.#caption, "A preview. Grade also tests other faults, on fresh runs.");
    if (test) this.#goals.scrollIntoView({ block: "nearest" });
    await this.#preview.show(shown, test);
  }

  async #grade() {
    this.#gradeButton.disabled = true;
    await this.#enqueue("Grading on fresh runs, under each fault…", async () => {
      const text = this.#text;
      // The hand-in comes first, so that it does not depend on how the grading ends.
      await this.#showSubmission({ text });
      if (this.#editor) await this.#show(text); // the picture must belong to the code that is loaded
      if (this.#problem.textContent) return;
      const grade = await this.#followGrading(text);
      if (grade.error || grade.problems.length) return this.#showProblem(grade.error ?? grade.problems.join("\n"));
      this.#save(grade.status === "passed" ? { isDone: true } : { label: passedCount(grade) });
      this.#save({ graded: { text, grade, task: this.#file.text } });
      await this.#showSubmission({ text, grade });
    });
    this.#gradeButton.disabled = false;
  }

  /** Show each test as it ends, and return the grade. */
  async #followGrading(text: string) {
    const list = make("ul", { className: "so-far" });
    let grade = { error: "The grading was canceled." } as Reply<Grade>;
    this.#report.prepend(list);
    this.#preview.page.play(false); // the animation would compete for the CPU
    for await (const reply of this.#worker.simulator.stream<Grade | { ended: GradedTest }>("grade", { text })) {
      if ("ended" in reply) {
        list.appendChild(testItem(reply.ended)).scrollIntoView({ block: "nearest" });
        setText(this.#status, `Grading: test ${list.children.length} has ended…`);
      } else grade = reply;
    }
    list.remove();
    return grade;
  }

  #showProblem(text: string) {
    setText(this.#problem, text);
    const lines = text.matchAll(
      new RegExp(`${this.#challenge.file_name.replace(/\W/g, ".")}(?::|", line )(\\d+)`, "g"),
    );
    this.#editor?.showProblems([...lines].slice(-1).map(([, line]) => ({ line: Number(line), text })));
    if (!text) return;
    this.#preview.page.play(false);
    this.#scores = undefined;
    this.#showGoals();
    this.#problem.scrollIntoView({ block: "nearest" });
  }

  #save(changes: Partial<Work> & { isDone?: boolean; label?: string }) {
    if (!this.#isLinked) saveProgress("challenge", this.#challenge.name, changes);
  }

  #request<T>(route: string, body: object): Promise<Reply<T>> {
    return this.#worker.simulator.request<T>(route, { text: this.#text, ...body });
  }

  // Only a new click starts a stopped worker again. What was waiting at the time of Stop fails with it.
  #enqueue<T>(activity: string, work: () => Promise<T>) {
    if (this.#worker.simulator.isStopped) this.#worker = startWorker(this.#file, this.#challenge.is_lab);
    const done = this.#queue.then(async () => {
      this.#showProblem("");
      setText(this.#status, LOADING);
      await this.#worker.started;
      setText(this.#status, activity);
      return work();
    });
    const fail = (error: unknown) => {
      reportError(error);
      this.#showProblem(`The page has failed (${error}). Try again, or use the installed dsim.`);
    };
    this.#queue = done.catch(fail).then(() => setText(this.#status, ""));
    return done;
  }
}
