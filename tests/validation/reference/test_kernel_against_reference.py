"""The engine and the reference agree on every request's end time and outcome, in random models and worked examples."""

import inspect

import pytest

from sim.model import Model
from tests.validation.reference import test_reference_selfcheck as stories
from tests.validation.reference.build import call, crash, io, node, service, source, story
from tests.validation.reference.compare import differences
from tests.validation.reference.generate import SEEDS, TIES_SEEDS, random_model
from tests.validation.reference.hedges import with_hedges, with_limited_loops, with_slowdowns
from tests.validation.reference.kernel import kernel_rows
from tests.validation.reference.model import Instance, simulate

HEDGED_SEEDS = range(12)
STORIES = [
    name
    for name, function in vars(stories).items()
    if name.startswith("test_") and not inspect.signature(function).parameters
]


def agree(seed: int, ties: bool, hedges: bool = False) -> None:
    model = random_model(seed, ties)
    model = with_hedges(model) if hedges else model
    wrong = differences(model, simulate(model), kernel_rows(model))
    if wrong:
        command = f"python -m tests.validation.reference.compare {seed}{' --ties' * ties}{' --hedges' * hedges}"
        lines = [f"{len(wrong)} requests differ; replay: {command}", f"features: {model.title}", *wrong[:5]]
        pytest.fail("\n  ".join(lines), pytrace=False)


@pytest.mark.parametrize("seed", SEEDS)
def test_the_engine_agrees_with_the_reference(seed: int) -> None:
    agree(seed, ties=False)


@pytest.mark.parametrize("seed", TIES_SEEDS)
def test_the_engine_keeps_the_order_of_equal_times(seed: int, request: pytest.FixtureRequest) -> None:
    if seed == 25:
        reason = "at 1.6918 s, as a `parallel` ends, the engine sends a call of one branch that the reference does not"
        request.applymarker(pytest.mark.xfail(reason=reason, strict=True))
    agree(seed, ties=True)


@pytest.mark.parametrize("seed", HEDGED_SEEDS)
@pytest.mark.parametrize("ties", [False, True])
def test_the_engine_agrees_about_hedged_calls(seed: int, ties: bool) -> None:
    agree(seed, ties, hedges=True)


@pytest.mark.parametrize("seed", range(6))
def test_the_engine_agrees_about_slowdowns(seed: int) -> None:
    model = with_slowdowns(random_model(seed))
    assert differences(model, simulate(model), kernel_rows(model)) == []


@pytest.mark.parametrize("seed", range(16))
@pytest.mark.parametrize("ties", [False, True])
def test_the_engine_agrees_about_event_loops_with_a_limit(seed: int, ties: bool) -> None:
    model = with_limited_loops(random_model(seed, ties))
    assert differences(model, simulate(model), kernel_rows(model)) == []


def test_a_slowdown_that_new_requests_do_not_change_is_noticed(monkeypatch: pytest.MonkeyPatch) -> None:
    """As if work only slowed down when the next burst began or ended."""
    monkeypatch.setattr(Instance, "feel", lambda self: None)
    models = [with_slowdowns(random_model(seed)) for seed in range(6)]
    assert any(differences(model, simulate(model), kernel_rows(model)) for model in models)


@pytest.mark.parametrize("name", STORIES)
def test_the_engine_agrees_on_the_worked_examples(name: str, monkeypatch: pytest.MonkeyPatch) -> None:
    """Every model that the story runs in the reference runs in the engine too."""
    models: list[Model] = []
    original = stories.report
    monkeypatch.setattr(stories, "report", lambda model: models.append(model) or original(model))
    getattr(stories, name)()
    for model in models:
        assert differences(model, simulate(model), kernel_rows(model)) == []


@pytest.mark.slow
def test_simultaneous_timeouts_fire_in_the_order_of_their_attempts() -> None:
    """The second request is sent at 1 with a timeout of 1; its task calls y at 1.25 with a timeout of 0.75. At 2 the
    older timeout strikes first, so that the failure of the younger comes too late. (The first request, silent until
    its timeout at 1.5, is there to stand before the second in the source's list of timeouts.)"""
    model = story(
        node("m"),
        node("n"),
        service("x", io(0.25), call("y.e", timeout_s=0.75), nodes=("m", "n")),
        service("y", io(9)),
        source("u", "x.e", [0.5, 1.0], timeout_s=1.0),
        crash("m", 0.25),
    )
    assert [(row.outcome, row.finished_s) for row in simulate(model)] == [("timeout", 1.5), ("timeout", 2.0)]
    assert differences(model, simulate(model), kernel_rows(model)) == []
