"""A roll-out while an autoscaler is at work: the controller starts and stops pods, the autoscaler says how many."""

from sim.engine import Run
from tests.systems.rollouts.stories import released, story

BUSY = {
    "services__api__steps": "[{cpu: 50ms}]",
    "services__api__instances": "null",
    "services__api__autoscale": "{kubernetes: {min: 2, max: 8, cpu: 50%}}",
    "rollouts__two__at": "70s",
    "run__duration": "400s",
}


def running(run: Run, at_s: float) -> set[str]:
    """Instances that are up, or about to be."""
    on = {"api-1", "api-2"}
    for time_s, part, event, name, _ in run.journal:
        if part == "truth" and time_s <= at_s:
            on = on | {name} if event == "starting" else on - {name} if event in ("off", "stopping") else on
    return on


def test_the_new_version_has_as_many_instances_as_the_autoscaler_asked_for() -> None:
    """40 requests a second ask for 2 cores, half of 4 instances."""
    run = released("kubernetes", "{steps: [{cpu: 50ms}], start: {boot: 3s}}", **BUSY)
    before, after = running(run, 69.0), running(run, 399.0)
    assert len(before) >= 4 and not any("new" in name for name in before)
    assert len(after) == len(before) and all("new" in name for name in after)
    assert story(run)[-1][1] == "completed"
    assert run.scope("source", "users").total.outcomes["refused"] == 0


def test_the_new_version_is_scaled_from_then_on() -> None:
    """It needs twice the CPU: 4 cores, half of 8 instances."""
    run = released("kubernetes", "{steps: [{cpu: 100ms}], start: {boot: 3s}}", **BUSY)
    after = running(run, 399.0)
    assert len(after) == 8 and all("new" in name for name in after)


def test_the_load_may_grow_during_a_rollout() -> None:
    """New pods boot for 40 s, one at a time; the load has doubled when the roll-out begins."""
    grows = {"traffic__users__arrivals": "{steps: {steps: [{at: 0s, rate: 20/s}, {at: 65s, rate: 60/s}]}}"}
    run = released(
        "{kubernetes: {surge: 1, unavailable: 0}}", "{steps: [{cpu: 50ms}], start: {boot: 40s}}", **BUSY | grows
    )
    after = running(run, 399.0)
    assert len(after) >= 6 and all("new" in name for name in after)


def test_surge_pods_do_not_trigger_a_scale_out() -> None:
    """10 requests a second use an eighth of 4 cores. New pods have no metrics yet, and count as busy."""
    calm = {
        "services__api__autoscale": "{kubernetes: {min: 4, max: 12, cpu: 70%}}",
        "traffic__users__arrivals": "poisson(10/s)",
    }
    run = released("kubernetes", "{steps: [{cpu: 50ms}], start: {boot: 20s}}", **BUSY | calm)
    assert len({name for _, part, event, name, _ in run.journal if part == "truth" and event == "starting"}) == 4
