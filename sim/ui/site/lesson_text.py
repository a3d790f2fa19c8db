"""Check a lesson's claims against its simulation, and fill in the figures that its text asks for."""

import math
import re
from dataclasses import asdict
from functools import partial

from markdown_it.tree import SyntaxTreeNode

from sim.answer.budget.wording import downtime_text
from sim.answer.judgements.claims import claim_sentence, space_before_unit
from sim.core.errors import DsimError
from sim.core.numbers import format_number
from sim.experiment import Results, run_scenario
from sim.experiment.long_run.budget import Subject
from sim.experiment.verdicts.judging import judge_claim
from sim.model import Model
from sim.model.forms import unknown
from sim.model.reporting.claims import Claim
from sim.scenario import Scenario
from sim.search.objectives import claim_holds, read_metric
from sim.ui.page.serving.session import Line
from sim.ui.site.lesson import CHECKBOX, Lesson, Slider, Step, variant_model
from sim.ui.site.markdown import MarkdownError, parse_inline, plain_text, to_prose

FIGURE = re.compile(r"\{\{\s*(.*?)(?:\s+of\s+(.*?))?\s*\}\}")
BUDGET_FIGURE = re.compile(r"missed_periods|downtime(?:\s+from\s+(.+))?", re.DOTALL)
DIGITS = 2


def checked_steps(lesson: Lesson) -> list[Line]:
    """Simulate a lesson, and return each `Step` of `protocol.ts`. Raises: DsimError if a claim fails."""
    scenarios = {id(step.scenario): step.scenario for step in lesson.steps}
    results = {key: run_scenario(scenario, workers=1) for key, scenario in scenarios.items()}
    try:
        return [_checked_step(lesson, step, results[id(step.scenario)]) for step in lesson.steps]
    except MarkdownError as error:
        raise DsimError(f"{lesson.path}:{error}") from None


def _checked_step(lesson: Lesson, step: Step, results: Results) -> Line:
    for claim in step.claims:
        judged = judge_claim(results, claim, step.view.variant)
        if not (judged.status == "holds" if claim.of else claim_holds(judged)):
            raise MarkdownError(step.heading, f"the simulation does not confirm this step: {claim_sentence(judged)}")

    def figure(node: SyntaxTreeNode, variant: str, match: re.Match[str]) -> str:
        try:
            return _figure(step.scenario, results, match[1], match[2] or variant)
        except DsimError as error:
            raise MarkdownError(node, f"{match[0]}: {error}") from None

    def fill(*nodes: SyntaxTreeNode, variant: str = step.view.variant) -> str:
        text = FIGURE.sub(partial(figure, nodes[0], variant), "".join(map(plain_text, nodes)))
        return re.sub(r"(?<=\d) (?=%|(?:m?s|min)\b)", "\N{NO-BREAK SPACE}", text)

    def checked_slider(slider: Slider) -> Line:
        caption = parse_inline(slider.caption, step.heading)
        positions = [
            {
                "label": label,
                "view": asdict(view),
                "caption": to_prose([caption], partial(fill, variant=view.variant), lesson.path),
            }
            for label, view in slider.positions
        ]
        return {"label": slider.label, "positions": positions}

    return {
        "title": fill(step.heading),
        "view": asdict(step.view),
        "text": to_prose(step.text, fill, lesson.path),
        "answers": [
            {"text": CHECKBOX.sub("", fill(*answer.text), 1), "is_right": answer.is_right} for answer in step.answers
        ],
        "replies": [to_prose(answer.reply, fill, lesson.path) for answer in step.answers],
        "axis": step.latency_axis,
        "explanation": to_prose(step.explanation, fill, lesson.path),
        "slider": checked_slider(step.slider) if step.slider else None,
    }


def _budget_figure(results: Results, model: Model, metric: str, fault: str | None) -> str:
    """Return a figure of the error budget of all traffic. The downtime from a `fault` leaves out its overlaps."""
    long_run = results._long_run(model.variant)
    budget = long_run.budget_of(Subject("source")) if long_run else None
    if budget is None:
        raise DsimError(f"{model.variant} has no long-run estimate; give it rare faults, or set run.long_run: always")
    if metric == "missed_periods":
        if budget.objective is None:
            raise DsimError("needs an objective; write slo: {availability: 99.9%, per: 30d} in the traffic class")
        return f"{format_number(100 * budget.missed_periods.value, DIGITS)} %"
    if fault is None:
        return downtime_text(budget.downtime_s.value, budget.downtime_period_s)
    name, known = " ".join(fault.split()), list(dict.fromkeys(one.cause for one in model.faults))
    if name not in known:
        raise DsimError(unknown("fault", name, known))
    share = sum(estimate.value for cause, estimate in budget.causes.items() if cause.names == (name,))
    return downtime_text(share * budget.downtime_period_s, budget.downtime_period_s)


def _figure(scenario: Scenario, results: Results, metric: str, variant: str) -> str:
    model = variant_model(scenario, variant)
    if match := BUDGET_FIGURE.fullmatch(metric):
        return _budget_figure(results, model, metric, match[1])
    measure, source = read_metric(metric, [source.name for source in model.sources], model.consumers)
    claim = Claim(f"{metric} < 1", measure.claim, "<", 1.0, source=source)
    value = judge_claim(results, claim, variant).value.value
    if not math.isfinite(value):
        raise DsimError(f"is {'not measured' if math.isnan(value) else measure.infinite} in {variant}")
    is_nearly_all = measure.unit == "share" and 0.99 < value < 1.0  # its distance from 100 % gets DIGITS digits
    return space_before_unit(measure.exact(value, DIGITS + 1 if is_nearly_all else DIGITS))
