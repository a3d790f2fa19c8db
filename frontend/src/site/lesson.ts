// Entry point of a lesson: steps that ask for a prediction, and then play a stored run.

import { allCharts } from "../charts/design-charts";
import { make, setText } from "../common/dom";
import { mountPicture, showView } from "../picture";
import { fileFragment } from "../sharing/link";
import { fetchAsset } from "./assets";
import { conceal, place, showCharts, showTitle } from "./guided";
import { loadProgress, saveProgress } from "./progress";
import { followingList, render, unitButtons } from "./prose";
import type { Lesson, Slider, Step } from "./protocol";

const parameters = new URLSearchParams(location.search);
const name = parameters.get("open") ?? "";

/** Where a student stopped. `answers` has the text of each chosen answer by `keyOf` its step. */
interface Bookmark {
  step: number;
  answers: Record<string, string>;
}

const keyOf = ({ title }: Step, index: number) => `${index + 1} ${title}`;

function sliderControl({ label, positions }: Slider, variant: string, move: (to: Slider["positions"][0]) => void) {
  const value = positions.findIndex(({ view }) => view.variant === variant);
  const input = make("input", { type: "range", max: positions.length - 1, value, "aria-label": label });
  const [heading, caption] = [make("b"), make("output")];
  const describe = () => {
    const position = positions[input.valueAsNumber];
    setText(heading, `${label}: ${position.label}`);
    caption.replaceChildren(...render(position.caption));
    input.setAttribute("aria-valuetext", position.label);
    return position;
  };
  describe();
  input.oninput = () => move(describe());
  return make("div", { className: "variant-slider" }, heading, input, caption);
}

function answerButtons({ answers }: Step, chosen: number | undefined, choose: (answer: number) => void) {
  const buttons = answers.map(({ text, is_right }, index) => {
    if (chosen === undefined) return make("button", { onclick: () => choose(index) }, text);
    const [className, mark] = is_right ? ["passed", "✓ "] : index === chosen ? ["failed", "✗ "] : ["", ""];
    return make("button", { className, disabled: true }, mark, text);
  });
  return make("div", { className: "answers", role: "group", "aria-label": "Your prediction" }, ...buttons);
}

/** Return the address and the label of the button that ends a lesson. */
function exitOf({ following = [], unit, next }: Lesson) {
  const [first] = following;
  if (first) return [first.address, first.kind === "Lesson" ? "Next lesson" : `Start the ${first.kind.toLowerCase()}`];
  if (unit) return [unit.address, "Finish"];
  return next ? [`?${new URLSearchParams({ open: next })}`, "Next lesson"] : ["index.html", "Finish"];
}

class Player {
  #lesson;
  #index = 0;
  #view;
  #mounted = Promise.resolve();
  #chosen = new Map<Step, number>();
  #picture?: Awaited<ReturnType<typeof mountPicture>>;
  #explore = make("a", { className: "button", title: "Change this system in the simulator" }, "Explore");

  constructor(lesson: Lesson, answers: Bookmark["answers"] = {}) {
    this.#lesson = lesson;
    for (const [index, step] of lesson.steps.entries()) {
      const chosen = step.answers.findIndex(({ text }) => text === answers[keyOf(step, index)]);
      if (chosen >= 0) this.#chosen.set(step, chosen);
    }
    this.#view = lesson.steps[0].view;
    showTitle(lesson.title, ...unitButtons(lesson), this.#explore);
  }

  get #step() {
    return this.#lesson.steps[this.#index];
  }

  #isWaiting = (step: Step) => step.answers.length > 0 && !this.#chosen.has(step);

  async open(index: number) {
    this.#index = index;
    history.replaceState(null, "", `?${new URLSearchParams({ open: name, step: String(index + 1) })}`);
    await this.#switchTo(index, this.#step.view);
    this.#show();
    scrollTo(0, 0);
  }

  /** A slider can move faster than a picture mounts, so each waits for the previous one. */
  #switchTo(run: number, view: Step["view"]) {
    this.#view = view;
    this.#mounted = this.#mounted.then(() => (this.#view === view ? this.#mount(this.#lesson.runs[run]) : undefined));
    return this.#mounted;
  }

  async #mount(run: Lesson["runs"][0]) {
    const { variant, at, until, speed, open, show } = this.#view;
    this.#picture?.unmount();
    this.#picture = undefined;
    this.#explore.hidden = !run;
    document.body.classList.toggle("text-only", !run);
    if (!run) return place("charts").replaceChildren();
    this.#picture = await mountPicture(place("stage"), run, { view: { at, open, show }, hasControls: true });
    this.#picture.page.clock.speed = speed;
    const isAskedLater = this.#lesson.steps
      .slice(this.#index + 1)
      .some((step) => this.#isWaiting(step) && step.view.variant === variant && step.view.at >= until);
    showCharts(this.#picture.page, isAskedLater ? until : undefined, (root, page, horizon_s) =>
      allCharts(root, page, horizon_s, this.#step.axis),
    );
    const view = new URLSearchParams({ variant, at: String(at), speed: String(speed), open: String(open), show });
    this.#explore.href = `play.html${await fileFragment(run.start.opening.file)}&${view}`;
  }

  #show() {
    const [step, { steps, following }] = [this.#step, this.#lesson];
    const [isWaiting, chosen] = [this.#isWaiting(step), this.#chosen.get(step)];
    const choose = (answer: number) => {
      this.#chosen.set(step, answer);
      this.#show();
    };
    const heading = make("h2", { tabIndex: -1 }, step.title);
    const text = make("article", { tabIndex: 0 }, heading, ...render(step.text));
    if (step.answers.length) text.append(answerButtons(step, chosen, choose));
    let focused: HTMLElement = heading;
    if (chosen !== undefined) {
      const verdict = make("h3", {}, step.answers[chosen].is_right ? "Right." : "Not quite.");
      const reply = step.replies[chosen].length
        ? make("div", { className: "reply" }, ...render(step.replies[chosen]))
        : null;
      text.append(
        (focused = make("div", { className: "note", tabIndex: -1 }, verdict, reply, ...render(step.explanation))),
      );
    }
    if (step.slider && !isWaiting) {
      const move = ({ run, view }: Slider["positions"][0]) => this.#switchTo(run, view).then(this.#play);
      const parent = chosen === undefined ? text : focused;
      parent.append(sliderControl(step.slider, this.#view.variant, move));
    }
    const isAtEnd = this.#index === steps.length - 1 && !isWaiting;
    const skipped = steps.findIndex(this.#isWaiting);
    if (isAtEnd && skipped >= 0) {
      const back = make("button", { onclick: () => this.open(skipped) }, `Go to step ${skipped + 1}`);
      text.append(make("p", { id: "skipped" }, "The lesson is done when you have answered each question. ", back));
    }
    if (isAtEnd && following?.length) text.append(followingList(following));
    place("guide").replaceChildren(this.#stepButtons(), text, this.#navigation(isWaiting));
    focused.focus({ preventScroll: true });
    // A long explanation must not push the chosen answer out of sight, nor the picture above it on a phone.
    const scrollsAlone = text.scrollHeight > text.clientHeight;
    (scrollsAlone ? focused : (focused.children[1] ?? focused)).scrollIntoView({ block: "nearest" });
    if (chosen !== undefined) text.querySelector(".answers")!.scrollIntoView({ block: "nearest" });
    this.#picture?.page.withholdResults(isWaiting && !step.view.messages);
    place("stage").classList.toggle("averages", !step.view.messages);
    conceal(isWaiting ? "Predict first, then watch." : "");
    if (!isWaiting) this.#play();
    this.#saveBookmark();
    if (isAtEnd && skipped < 0) saveProgress("lesson", name, { isDone: true });
  }

  #saveBookmark() {
    const [{ steps }, step] = [this.#lesson, this.#index + 1];
    const answers = Object.fromEntries(
      [...this.#chosen].map(([asked, chosen]) => [keyOf(asked, steps.indexOf(asked)), asked.answers[chosen].text]),
    );
    saveProgress<Bookmark>("lesson", name, { step, answers, label: `step ${step} of ${steps.length}` });
  }

  #play = () => this.#picture && showView(this.#picture.page, this.#view);

  #stepButtons() {
    const buttons = this.#lesson.steps.map(({ title }, index) =>
      make("button", { title, "aria-current": index === this.#index, onclick: () => this.open(index) }, `${index + 1}`),
    );
    return make("nav", { "aria-label": "Steps" }, ...buttons);
  }

  #navigation(isWaiting: boolean) {
    const { steps } = this.#lesson;
    const className = isWaiting ? "button" : "button main";
    const watchAgain = () => {
      place("stage").scrollIntoView({ block: "nearest" }); // on a phone, it is above the text
      this.#play();
    };
    const [href, label] = exitOf(this.#lesson);
    return make(
      "footer",
      { className: "actions" },
      make("button", { disabled: !this.#index, onclick: () => this.open(this.#index - 1) }, "Back"),
      make("button", { disabled: isWaiting, hidden: !this.#picture, onclick: watchAgain }, "Watch again"),
      this.#index < steps.length - 1
        ? make("button", { className, onclick: () => this.open(this.#index + 1) }, "Next")
        : make("a", { className, href }, label),
    );
  }
}

fetchAsset(`lessons/${encodeURIComponent(name)}.json`)
  .then((response) => response.json())
  .then(
    (lesson: Lesson) => {
      const kept = loadProgress<Bookmark>("lesson", name);
      // A finished lesson starts again, unless the address names a step, as it does after a reload.
      const bookmark: Partial<Bookmark> = kept.isDone && !parameters.has("step") ? {} : kept;
      const index = Number(parameters.get("step") ?? bookmark.step) - 1;
      new Player(lesson, bookmark.answers).open(index in lesson.steps ? index : 0);
    },
    () => setText(place("loading"), `This site has no lesson called ${name}.`),
  );
