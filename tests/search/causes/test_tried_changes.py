"""Reruns say what they changed and measured. A fix is an ordinary variant, and free ones come first."""

import json
import re
from dataclasses import asdict
from functools import cache

import pytest
from rich.console import Console

import sim
from sim.answer.causes.cause import RootCause
from sim.answer.judgements.claims import claim_lines
from sim.answer.judgements.outcome import outcome_sentence
from sim.search.causes.rerun_text import changed_keys
from sim.ui.report.tables.causes import cause_html, print_fixes, print_why
from tests.search.causes.candidates import known_cause
from tests.search.causes.chain_checks import check_events, check_fixes
from tests.search.causes.test_cases import CASES


@cache
def explained(name: str, *changes: str) -> tuple[sim.Results, RootCause]:
    results = sim.run(sim.load(CASES / f"{name}.yaml", changes), replications=2, workers=1)
    cause = sim.why(results)["baseline"]
    check_events(results, "baseline", cause)
    check_fixes(results.scenario, "baseline", cause)
    return results, cause


def printed(cause: RootCause) -> str:
    print_why(console := Console(width=200, record=True), cause, 16)
    print_fixes(console, cause, 16, "", "", full=True)
    return " ".join(console.export_text().split())


def test_a_lost_leadership_is_logged_and_a_longer_lease_prevents_it() -> None:
    _, cause = explained("lost-leadership")
    (lost,) = (link for link in cause.observations[0].links if link.event == "lost")
    assert (lost.subject, lost.setting) == ("controller-1", "lease: 15s") and 40.0 < lost.time_s <= 55.0
    assert "→ 0 % services.controller.leader_elected.lease: 15s → 50s" in printed(cause)
    assert cause.fix.names == ("longer lease",) and cause.fix.after == 0.0


def test_a_lease_that_cannot_have_ended_is_not_named() -> None:
    text = (CASES / "lost-leadership.yaml").read_text("utf-8").replace("{etcd: {}}", "consul").replace("etcd", "kv")
    results = sim.run(sim.load_text(text.replace("15s", "1min").replace("25s", "30s"), "s.yaml"), workers=1)
    cause = known_cause(results)
    assert [link.setting for link in cause.observations[0].links if link.event == "lost"] == [""]


def test_a_change_that_does_not_help_is_reported_as_measured() -> None:
    results, cause = explained("lost-leadership")
    (shorter,) = (one for one in cause.tried if one.changes[0].endswith("lease: 15s → 2s"))
    own = sim.run(results.scenario.changed(["services.controller.leader_elected.lease=2s"]), replications=1, workers=1)
    assert (shorter.runs, cause.replication, shorter.is_decisive) == (1, 0, False)
    assert outcome_sentence(own, "baseline").startswith(shorter.after) and shorter.after != shorter.before


@pytest.mark.slow
def test_functions_that_take_all_connections_get_a_cap() -> None:
    _, cause = explained("functions-take-connections")
    assert "→ 0 % services.archiver.autoscale.lambda.max: 200 → 30" in printed(cause)
    assert cause.fix.changes == ("services.archiver.autoscale.lambda.max=30",)
    assert any(row[1] == "instance-hours" and row[-1] == "better" for row in cause.fix.scorecard.rows)


def test_pools_that_exceed_a_servers_limit_get_a_cap() -> None:
    results = sim.run(sim.load(CASES / "idle-connections-fill-server.yaml"), workers=1)
    fix = sim.why(results)[results.scenario.baseline].fix
    assert fix.names == ("concurrency cap",) and "max_connections" in fix.options


def test_a_starved_service_is_not_called_normal() -> None:
    text = printed(explained("starved-by-neighbour")[1])
    assert "→ 0 % nodes.shared.cores: 8 → 24" in text and "→ 0 % traffic.training removed" in text
    assert not re.search("not saturated|normally|short timeout", text, re.IGNORECASE)


@pytest.mark.slow
@pytest.mark.parametrize(
    "name, changes, fix",
    [
        ("one-node-for-dns", [], "services.coredns.nodes=[first, later]"),
        ("starved-by-neighbour", [], "services.hub.cores={request: 4000m}"),
        (
            "starved-by-neighbour",
            ["design.facts=[services.hub]"],
            "services.notebook.cores={request: 1000m, limit: 4000m}",
        ),
        ("starved-by-neighbour", ["nodes.idle={cores: 8}"], "services.notebook.nodes=idle"),
    ],
)
def test_a_free_change_comes_before_hardware(name: str, changes: list[str], fix: str) -> None:
    first = explained(name, *changes)[1].fix
    assert first.changes[0] == fix and first.scorecard.cost.endswith("as before") and first.after < 0.2 * first.before


@pytest.mark.slow
def test_a_consumer_with_a_backoff_gets_more_attempts() -> None:
    _, cause = explained("attempts-run-out")
    assert "→ 0 services.notifier.consume.jobs.hooks.retry.attempts: 10 → 20" in printed(cause)
    assert cause.fix.after == 0.0 and "no backoff" not in json.dumps(asdict(cause)).lower()


def test_larger_machines_have_an_unknown_cost() -> None:
    _, cause = explained("priced-nodes")
    assert cause.fix.changes == ("nodes.pg.cores=8",)
    assert [row[-1] for row in cause.fix_table[1:]] == ["700 USD a month", "unknown"]
    assert all("Cost: unknown" in text for text in (printed(cause), cause_html(cause), cause.fix.sentence))
    assert cause.fix.scorecard.claims == ("? cost < 800 is undecided: the cost is unknown",)


TWO_HARMS = """
run: {duration: 20s, warmup: 2s, replications: 3}
services: {web: {cores: 1, cpu: 10ms}, pay: {io: 1ms, fail: 100%}}
traffic:
  browse: {to: web, arrivals: poisson(150/s), timeout: 1s}
  order: {to: pay, arrivals: poisson(5/s)}
prices: {currency: USD, core: 25/month}
expect: [browse.errors < 1%, order.errors < 1%]
"""


@pytest.mark.slow
def test_a_fix_has_the_verdict_and_the_claims_of_an_ordinary_variant() -> None:
    scenario = sim.load_text(TWO_HARMS, "s.yaml")
    fix = sim.why(sim.run(scenario, workers=1))["baseline"].fix
    both = sim.run(scenario.beside(fix.changes, "baseline", "fixed"), workers=1)
    verdict, card = both.compare().overall["fixed"], fix.scorecard
    assert card.verdict == verdict.word == "trade-off"
    assert set() < {row[1:] for row in card.rows} <= {(c.label, *c.value_texts, c.state_text) for c in verdict.cells}
    assert list(card.claims) == claim_lines(sim.run(scenario.changed(fix.changes), workers=1))
    assert [line[0] for line in card.claims] == ["✓", "✗"]
    assert "order 100 %" in card.remaining[0]
    assert card.cost == "50 USD a month → 75 USD a month; not priced: egress of web and egress of pay"


def test_a_cause_survives_json_and_an_older_one_still_prints() -> None:
    _, cause = explained("lost-leadership")
    data = json.loads(json.dumps(asdict(cause)))
    assert RootCause.from_data(data) == cause
    del data["tried"], data["fix"]["scorecard"], data["fixes"][0]["scorecard"]
    text = printed(RootCause.from_data(data | {"evidence": "Confirmed by a rerun: “stall”"}))
    assert "Confirmed by a rerun: “stall”" in text and cause.fix.options in text


@pytest.mark.slow
def test_a_predicted_harm_is_a_note_of_lint_and_no_alert() -> None:
    scenario = sim.load(CASES / "dead-host-is-removed.yaml")
    results = sim.run(scenario, workers=1)
    assert "TCP" not in str(results) and claim_lines(results)[0].startswith("✓")
    assert "gateway drops menu-1" in known_cause(results).sentence
    lint = sim.lint(scenario, rules=["connections"], workers=1)
    assert not lint.findings and "until TCP gives up" in lint.notes[0]


@pytest.mark.parametrize(
    "old, new, text",
    [
        ({"registry": "etcd"}, {"registry": {"etcd": {"lease": "9s"}}}, "registry.etcd.lease: not set → 9s"),
        ({"failures": {"a": {"at": "1s"}}}, {}, "failures.a removed"),
        ({"a": {"steps": [{"io": "1s"}]}}, {"a": {"steps": [{"io": "2s"}]}}, "a.steps.0.io: 1s → 2s"),
        ({"a": {"zones": ["x"]}}, {"a": {"zones": ["y"]}}, "a.zones: [x] → [y]"),
        ({"a": {"limit": 3}}, {"a": {}}, "a.limit: 3 → not set"),
    ],
)
def test_changed_keys(old: dict, new: dict, text: str) -> None:
    assert list(changed_keys(old, new, {})) == [text]
