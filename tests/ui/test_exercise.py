"""The requests of a challenge's page."""

import asyncio
import json
from pathlib import Path

import pytest

import sim
from sim.search.challenges.definition import bundled_files
from sim.search.challenges.submissions import load_submission
from sim.ui.page.controls.labels import value_label
from sim.ui.page.serving.session import Line
from sim.ui.site import challenges
from sim.ui.site.choices import choices, with_choice
from sim.ui.site.worker import SiteWorker
from tests.marks import slow_for
from tests.search.challenges.solutions import REFERENCE

pytestmark = pytest.mark.usefixtures("without_plugins")


def last_reply(challenge: str, route: str, **body: object) -> Line:
    async def converse() -> Line:
        worker, file = SiteWorker(), {"name": "a.yaml", "text": challenge, "changes": []}
        start = await anext(worker.replies("start", json.dumps({"file": file})))
        state = {"variant": start["opening"]["baseline"], "set": {}, "acts": []}
        return [line async for line in worker.replies(route, json.dumps({"state": state} | body))][-1]

    return asyncio.run(converse())


SLOW_CHALLENGES = [
    "hung-server", "split-the-monolith", "lose-a-zone", "charge-once", "ship-every-order", "thin-link",
    "place-the-services", "spend-the-budget",
]  # fmt: skip


@pytest.mark.parametrize("name", slow_for(REFERENCE, SLOW_CHALLENGES))
def test_the_form_offers_the_reference_solution_and_only_valid_values(name: str) -> None:
    challenge = sim.challenge(name)
    task, text = challenge.definition, challenge.starting_text
    for field in choices(task, text):
        values = [value for value, _ in field["options"]]
        for value in values[:: len(values) - 1] if field["kind"] == "slider" else values:
            changed = choices(task, with_choice(task, text, field["key"], value))
            assert {one["key"]: one["value"] for one in changed}[field["key"]] == value
    for key, value in REFERENCE[name].items():
        (field,) = (field for field in choices(task, text) if key.endswith(field["key"]))
        assert str(value) in dict(field["options"]) or value_label(key, str(value)) in dict(field["options"]).values()
        text = with_choice(task, text, field["key"], str(value))
    texts = text, challenge.solution_text(REFERENCE[name])
    chosen, reference = (load_submission(one, name, task.start, task.may_change) for one in texts)
    assert chosen.form.given == reference.form.given


@pytest.mark.parametrize("key, value, problem", [("cpu", "1ms", "may not be changed"), ("instances", "61", "1..60")])
def test_a_forbidden_change_is_refused_at_once(key: str, value: str, problem: str) -> None:
    challenge = sim.challenge("slow-server")
    with pytest.raises(sim.DsimError, match=problem):
        with_choice(challenge.definition, challenge.starting_text, f"services.api.{key}", value)


def test_the_preview_has_the_goal_and_the_cost_but_no_fix() -> None:
    result = last_reply(bundled_files()["slow-server"].read_text("utf-8"), "ask")
    assert [score["is_met"] for score in result["scores"]] == [False, True] and result["scores"][1]["value"] == "180"
    assert result["cause"] is None and "least_outstanding" not in json.dumps(result)


@pytest.mark.slow
@pytest.mark.parametrize("name", ["slow-server", "call-or-queue"])
def test_a_replay_has_the_runs_of_the_failed_test(name: str) -> None:
    challenge = sim.challenge(name)
    text = challenge.solution_text({"baseline": "queue"} if name == "call-or-queue" else {})
    failed = [test for test in challenges.grade(challenge, text, lambda: True)["tests"] if not test["passed"]]
    scenario = sim.load_text(challenges.scenario_file(challenge, text, failed[-1]["overrides"]).text, name)
    scores = challenges.scores(challenge, sim.run(scenario, variants=[scenario.baseline], workers=1))
    assert next(score["value"] for score in scores if not score["is_met"]) in failed[-1]["measured"]


@pytest.mark.parametrize("route", ["show", "grade", "ask"])
def test_the_plain_worker_runs_no_code(route: str, tmp_path: Path) -> None:
    code = f"open({str(tmp_path / 'ran')!r}, 'w')"
    with pytest.raises(sim.DsimError, match=r"only in its sandbox|Nothing has been run"):
        last_reply(bundled_files()["unique-ids"].read_text("utf-8").replace("import sim", code), route, text=code)
    assert not (tmp_path / "ran").exists()


@pytest.mark.slow
def test_a_grade_has_the_score_of_an_error_budget() -> None:
    challenge = sim.challenge("spend-the-budget")
    grade = challenges.grade(challenge, challenge.starting_text, lambda: True)
    availability, median = grade["scores"]
    assert (availability["is_met"], median["is_met"]) == (False, True)
    assert availability["value"].startswith("99.") and availability["value"] in grade["tests"][-1]["measured"]


def test_the_preview_does_not_judge_an_error_budget_by_its_short_runs() -> None:
    challenge = sim.challenge("spend-the-budget")
    scores = challenges.scores(challenge, sim.run(challenge.load_scenario(), replications=2, workers=1))
    availability, median, cost = (score["is_met"] for score in scores)
    assert (availability, median, cost) == (None, None, True)
    assert choices(challenge.definition, challenge.starting_text)[-1]["label"] == "The call to ads is optional"
