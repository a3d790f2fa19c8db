"""Adding an endpoint that nothing calls changes no figure of a system without faults."""

from collections.abc import Iterator
from dataclasses import asdict

import pytest

from sim.engine.observed.run import Run
from tests.validation.pairs.checks import WITHOUT_FAULTS, Tree, run_tree
from tests.validation.pairs.covering import recorded_rows
from tests.validation.pairs.features import Row, format_row, load_tree, matches, merged, substitute, tree_of

PARTS = 16
DURATION = "10s"
"""Long enough for the rollouts, which begin after 6 s."""
LONG_BURST = {"cpu": "exponential(5s)"}
"""In an endpoint that is used, this step switches the default scheduler off and lengthens the default drain."""


def unused_steps(row: Row, service: str) -> Iterator[Tree]:
    # The code of a process could call any endpoint, so there all of them count for the default scheduler.
    yield {"cpu": "1ms"} if matches(row, ["code=process", "entry=process"]) else LONG_BURST
    yield {"call": "back"}
    yield {"call": "back", "optional": True}
    # For the first effect of a system with a process, see the expected failure below.
    if "code=process" not in row or matches(row, ["step=effect", "step=undo", "step=outbox"]):
        yield {"effect": "audit"}
    yield {"fail": "50%"}
    if service == "front":
        # The first ordinary call would put `calls.api` into force, whose health checks run even without requests.
        if not matches(row, ["entry=mirror", "entry=broadcast"]):
            yield {"call": "api.main"}
        if matches(row, ["queue"]):
            yield {"publish": "bus.q"}


def with_endpoint(tree: Tree, service: str, steps: list[Tree], *, is_first: bool = True) -> Tree:
    tree = substitute(tree)
    old, new = tree["services"][service]["endpoints"], {"extra": steps}
    tree["services"][service]["endpoints"] = new | old if is_first else old | new
    return tree


def figures(run: Run) -> dict[tuple[str, ...], str]:
    """Return all measurements of the parts that had work, as text, in which NaN equals itself."""
    parts = [scope for scope in run.scopes if scope.total.offered]
    return {
        (type(part).__name__, part.kind, part.name, field): repr(value)
        for part in (*parts, *run.gauges)
        for field, value in asdict(part).items()
    }


def check_unused_endpoints(row: Row, *, is_first: bool) -> None:
    plain = extended = merged(tree_of(row), WITHOUT_FAULTS)
    for service in ("front", "api"):
        extended = with_endpoint(extended, service, list(unused_steps(row, service)), is_first=is_first)
    before, after = run_tree(plain, DURATION), run_tree(extended, DURATION)
    assert before.scope("source", "users").total.offered > 0
    assert after.scope("endpoint", "front.extra").total.offered == 0
    assert figures(after) == figures(before), format_row(row)


@pytest.mark.slow
@pytest.mark.parametrize("part", range(PARTS))
def test_all_figures_of_every_fourth_row_ignore_unused_endpoints(part: int) -> None:
    rows = recorded_rows()[::4][part::PARTS]
    assert len(rows) >= 12
    for number, row in enumerate(rows):
        check_unused_endpoints(row, is_first=number % 2 == 0)


@pytest.mark.parametrize("is_first", [True, False])
@pytest.mark.parametrize(
    "features", [["step=cpu"], ["rollout=kubernetes@1.35"], ["entry=process", "balance=random"]], ids=" + ".join
)
def test_a_small_system_ignores_unused_endpoints(features: list[str], is_first: bool) -> None:
    check_unused_endpoints(Row(features), is_first=is_first)


@pytest.mark.xfail(
    strict=True,
    raises=AssertionError,
    reason="a message that a measured request sends during the drain is measured only in scenarios with effects",
)
def test_the_messages_of_a_process_ignore_an_unused_effect() -> None:
    plain = merged(tree_of(["code=process"]), WITHOUT_FAULTS | {"services": {"back": {"io": "800ms"}}})
    extended = with_endpoint(plain, "api", [{"effect": "audit"}])
    assert figures(run_tree(extended, DURATION)) == figures(run_tree(plain, DURATION))


USES: dict[str, Tree] = {
    "nothing": {},
    "traffic": {"traffic": {"users": {"to": "api.extra"}}},
    "call": {"services": {"front": {"endpoints": {"main": [{"call": "api.extra"}]}}}},
    "mirror": {"services": {"front": {"endpoints": {"main": [{"call": "back", "mirror": {"to": "api.extra"}}]}}}},
    "probe": {"services": {"api": {"liveness_probe": {"endpoint": "extra"}}}},
    "queue": {"services": {"api": {"consume": {"bus.q": {"endpoint": "extra"}}}}},
    "process": {"services": {"front": {"process": "pairs_caller"}}},
}


@pytest.mark.parametrize("use", USES)
def test_only_a_used_endpoint_changes_the_default_scheduler_and_drain(use: str) -> None:
    tree = merged(with_endpoint(tree_of(["queue=sqs"]), "api", [LONG_BURST]), {"run": {"drain": None}} | USES[use])
    model = load_tree(tree).resolve("baseline")
    api = next(service for service in model.services if service.name == "api")
    has_time_slices = api.instances[0].scheduler is not None
    assert (has_time_slices, model.run.drain_s) == ((True, 30.0) if use == "nothing" else (False, 40.0))
