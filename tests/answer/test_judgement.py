"""Systems on which an answer needs judgement. The header of each file in `cases` gives the expected answer."""

import re
from functools import cache
from pathlib import Path

import pytest
from rich.console import Console

import sim
from sim.answer.findings.queues import summarize_queues
from sim.answer.findings.remarks import remarks_on
from sim.answer.judgements.claims import claim_lines
from sim.answer.judgements.outcome import outcome_sentence
from sim.engine.measures.availability import pooled_availability
from sim.ui.page.content.view_data import state_json
from sim.ui.report import print_summary
from tests.ui.page.seen import seen

CASES = Path(__file__).parent / "cases"
EXPLAINED = {
    "fix-shortens-ocean": ("latency: 110ms → 11ms", r"zones: \[us-1\].*db.postgres.nodes="),
    "queue-verdict": ("worker.instances: 1 → 4", r"^\S+ services.worker.instances=4$"),
    "fix-changes-the-customers": (r"key: zipf\(100\) → uniform", "partitioner=sticky"),
    "bottleneck-during-rollout": ("close_over: not set → 10min", "close_over="),
    "double-charge-verdict": ("idempotent: not set → ", "idempotent"),
    "etcd-crash-unexplained": ("etcd-1 crashes.*the lease of api-1 in etcd expires", "health=|eject="),
    "never-recovers-but-does": ("backoff.initial: 4min → 2s", "backoff.initial="),
    "why-omits-election": (r"30.0 s, the leader .* 3[23]\.\d s, catalog-\d is elected", "get_stale"),
    "why-outbox-polling": ("relay.every: 1s → 100ms", "((every=100ms|mode=tail).*){5}"),
    "why-wrong-timers": ("balancer_refresh: 35s → 3s", r"^\S+ registry.eureka.balancer_refresh=3s$"),
}


@cache
def run(name: str) -> sim.Results:
    scenario = sim.load(CASES / f"{name}.yaml")
    return sim.run(scenario, variants=[scenario.baseline], workers=1)


@pytest.mark.slow
@pytest.mark.parametrize("name", EXPLAINED)
def test_the_mechanism_is_named_and_the_design_is_fixed(name: str) -> None:
    (cause,), (why, fix) = sim.why(run(name)).values(), EXPLAINED[name]
    assert re.search(why, cause.summary) and re.search(fix, cause.fix.options), cause


def test_the_outcome_comes_first_and_a_fix_states_its_price() -> None:
    results, console = run("fix-changes-the-customers"), Console(width=200, record=True)
    sim.why(results)
    print_summary(results, console)
    text = " ".join(console.export_text().split())
    assert re.search("Outcome .* throughput .* backlog .* Why .* Fix .* Price: messages out of order .* rise", text)
    assert "still queued at the end" in text and "bus.messages/fanout" not in text


@pytest.mark.slow
def test_dropped_messages_limit_the_capacity() -> None:
    (found,) = sim.capacity(CASES / "capacity-ignores-dropped-messages.yaml", "p99 < 300ms", workers=1)
    assert found.amount == pytest.approx(250, rel=0.02)


@pytest.mark.slow
def test_dropped_messages_are_the_outcome_and_have_a_cause() -> None:
    shorter = ["run.duration=4min", "run.replications=1", "failures.provider down.for=40s"]
    scenario = sim.load(CASES / "dropped-messages-not-explained.yaml", shorter)
    cause = sim.why(results := sim.run(scenario, workers=1))["baseline"]
    assert re.match(r"[\d,]+ messages are dropped", outcome_sentence(results, "baseline"))
    assert re.search("rate limit of apns.*retry: not set → ", cause.summary) and "backoff" in cause.fix.options
    unlimited = sim.run(scenario.changed(["services.apns.limit=null"]), workers=1)
    assert 15.0 < summarize_queues(unlimited, "baseline")[0].empty_after_s < 170.0


def test_a_system_that_is_recovering_has_not_collapsed() -> None:
    results = run("never-recovers-but-does")
    assert remarks_on(results, "baseline").alerts == ("It had not yet recovered when the run ended",)
    assert claim_lines(results)[0].startswith("? recovery")


@pytest.mark.parametrize(
    "name, headline, gain",
    [
        ("queue-verdict", "still have work queued", "share of work done for “users” rises"),
        ("double-charge-verdict", "effects are duplicated", "duplicated effects fall"),
    ],
)
def test_the_page_sees_backlog_and_correctness(name: str, headline: str, gain: str) -> None:
    ((variant, cause),), scenario = sim.why(run(name)).items(), run(name).scenario
    before, now = (seen(scenario.changed(changes), variant, {}, 5) for changes in ((), cause.fix.changes))
    changed = state_json(now, before, None, None, 5)["changed"]
    assert headline in " ".join(state_json(before, None, None, None, 5)["answer"].values())
    assert changed["verdict"] == "better" and changed["text"].startswith(gain)


def test_answers_without_an_optional_reply_are_counted() -> None:
    results = run("partial-answers-uncounted")
    # The shard is down for 60 of 108 measured seconds, but the last resend within the timeout is after 6.2 s.
    # The tolerance is 3 standard errors of 6,500 requests.
    assert results._measured("baseline")["incomplete_share"].value == pytest.approx((60 - 6.2) / 108, abs=0.02)
    assert "incomplete" in outcome_sentence(results, "baseline")
    assert "services.s3.instances: not set → 2" in sim.why(results)["baseline"].summary


@pytest.mark.slow
def test_a_cause_has_the_figures_of_the_actual_system() -> None:
    results = run("figures-of-a-dropped-rerun")
    (cause,) = sim.why(results).values()
    changes = [change for one in cause.tried for change in one.changes]
    # Reruns build on each other, but a key has only one value in the actual system.
    old_values = {tuple(change.split(" → ")[0].split(": ", 1)) for change in changes}
    assert len({key for key, *_ in old_values}) == len(old_values) < len(changes)
    failed = 1.0 - pooled_availability(results.runs, results.sources[0])
    assert float(cause.tried[0].before.rstrip(" %")) / 100 == pytest.approx(failed, abs=0.02)
