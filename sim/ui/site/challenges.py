"""What the page shows of a challenge. The grading is that of `dsim challenge grade`."""

import math
from collections.abc import Callable, Sequence
from pathlib import PurePath

from sim.answer.judgements.claims import SIGNS, measured_text, space_before_unit
from sim.engine.measures import CLAIMED
from sim.engine.measures.workloads import guarantees
from sim.experiment import Results
from sim.experiment.running.pool import JobCancelled
from sim.experiment.verdicts.judging import ClaimJudgement, judge_claim
from sim.model import Model
from sim.model.reporting.claims import Claim
from sim.scenario.yaml.reader import read_tree
from sim.search.challenges.challenge import Challenge
from sim.search.challenges.definition import parse_challenge
from sim.search.challenges.grading import GradedTest, grade_text, grading_seed
from sim.search.challenges.lab_grading import grade_code
from sim.search.challenges.over_months import claims_over_months
from sim.search.counterexamples.plans import workloads_of
from sim.search.objectives import claim_holds, read_metric
from sim.search.rare_faults.results import runs_only
from sim.ui.page.content.table_data import tables_json
from sim.ui.page.editing.link import LinkContent
from sim.ui.page.serving.session import Line
from sim.ui.site.choices import choices, solution_draft
from sim.ui.site.pool import IsWanted

UNITS = {"time": ["ms", "s"], "share": ["%"], "rate": ["/s"]}


def challenge_in(file: LinkContent) -> Challenge | None:
    """Return the challenge that a file defines, or None if it is a scenario. Raises: DsimError."""
    if not {"goal", "may_change"} & read_tree(file.text, file.name)[0].keys():
        return None
    return Challenge(parse_challenge(file.text, file.name, PurePath(file.name).stem))


def scenario_file(challenge: Challenge, solution: str, overrides: Sequence[str] = ()) -> LinkContent:
    """Return the scenario that simulates a solution, with the `overrides` of a test to replay."""
    text = challenge.definition.scenario_text if challenge.definition.code else solution
    if overrides:
        draft, variant = solution_draft(text)
        text = draft.edited(variant, [], ["failures={}", *overrides], shared=len(draft.patches) == 1).text
    return LinkContent(f"my-{challenge.name}.yaml", text, ())


def describe(challenge: Challenge) -> Line:
    """Return `Challenge` of `protocol.ts`."""
    definition, prediction = challenge.definition, None
    if asked := definition.prediction:
        measure, _ = read_metric(asked.metric, [source.name for source in definition.start.model.sources])
        prediction = {"question": asked.question, "units": UNITS.get(measure.unit, [])}
    return {
        "name": challenge.name,
        "title": definition.title,
        "task": definition.task,
        "difficulty": definition.difficulty,
        "is_lab": bool(definition.code),
        "goals": [_goal(claim) for claim in (*definition.goal, *definition.budget)],
        "prediction": prediction,
        "hints": definition.hints,
        "file_name": challenge._solution_file,
        "start": solution(challenge, challenge.starting_text),
    }


def solution(challenge: Challenge, text: str) -> Line:
    return {"text": text, "choices": [] if challenge.definition.code else choices(challenge.definition, text)}


def _goal(claim: Claim) -> Line:
    measure = CLAIMED[claim.metric]
    label = f"{measure.label} latency" if measure.label[1:2].isdigit() and " " not in measure.label else measure.label
    limit = f"{SIGNS[claim.op]} {space_before_unit(measure.exact(claim.limit, None))}"
    return {"label": f"{label} of {claim.source}" if claim.source else label, "limit": limit if claim.limit else "0"}


def scores(challenge: Challenge, results: Results) -> list[Line]:
    """Return the value of each claim of the goal and the budget, and whether it holds, which may be unknown.

    The few scripted operations of a counterexample test only the guarantees, so its other claims are not judged.
    """
    model = results.scenario.resolve(results.variants[0]) if results.scenario else None
    is_counterexample = model is not None and _scripts(model) != _scripts(challenge.definition.start.model)
    guaranteed = {measure.claim for measure in guarantees().values()}

    def score(claim: Claim) -> Line:
        if is_counterexample and claim.metric not in guaranteed:
            return {"value": "–", "detail": "not judged in a counterexample", "is_met": None}
        if claim in claims_over_months(challenge.definition):
            return {"value": "press Grade", "detail": "Grade estimates it over months of faults", "is_met": None}
        return _score(judge_claim(runs_only(results), claim, results.variants[0]))  # as the grading does

    return list(map(score, (*challenge.definition.goal, *challenge.definition.budget)))


def _score(judged: ClaimJudgement) -> Line:
    value, text = judged.value.value, measured_text(judged)
    is_met = None if math.isnan(value) and judged.status == "undecided" else claim_holds(judged)
    return {"value": "∞" if math.isinf(value) else text, "detail": judged.reason or text, "is_met": is_met}


def _scripts(model: Model) -> list[object]:
    return [choice.params.get("script") for workload in workloads_of(model) for choice in workload.sources.values()]


def grade(
    challenge: Challenge, text: str, is_wanted: IsWanted, on_test: Callable[[Line], None] = lambda test: None
) -> Line:
    """Return `Grade` of `protocol.ts`. For a lab, this runs the solution's code."""

    def pause(progress: str) -> None:
        if not is_wanted():
            raise JobCancelled

    def report(test: GradedTest) -> None:
        on_test(_test_line(test))

    given = challenge.definition, text, challenge._solution_file, grading_seed(challenge.definition, None)
    result = grade_code(*given, pause, report) if challenge.definition.code else grade_text(*given, 1, pause, report)
    over_months = {one.claim: _score(one) for test in result.tests for one in test.over_months}
    goals = [over_months.get(claim) for claim in challenge.definition.goal]
    details = {"tests": list(map(_test_line, result.tests)), "scores": goals}
    return {"status": result.status, "problems": result.problems, "explanation": result.explanation, **details}


def _test_line(test: GradedTest) -> Line:
    """Return `GradedTest` of `protocol.ts`."""
    return {
        "test": test.name,
        "passed": test.is_passed,
        "measured": test.measured,
        "cause": test.cause,
        "overrides": test._overrides,
        "run": test.worst_run,
        "steps": test._steps,
        **tables_json(test._tables),
    }
