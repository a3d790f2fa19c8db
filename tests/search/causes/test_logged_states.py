"""Without any rerun, the chain has the logged states of registries and balancers, and nothing that was not logged."""

import pytest

import sim
from sim.answer.overview.acted_timers import NamedTimers
from sim.answer.overview.events import Events
from sim.answer.why.event_kinds import KINDS
from sim.model.filters import FILTERS
from tests.search.causes.candidates import known_cause
from tests.search.causes.chain_checks import check_events

SYSTEM = """
run: {duration: 90s, warmup: 0s, replications: 1}
services: {web: {steps: [{call: api, timeout: 1s}]}, api: {instances: 6, io: 1ms}}
traffic: {users: {to: web, arrivals: constant(10/s)}}
failures: {dies: {at: 20s, crash: [api-1, api-2, api-3, api-4]}}
"""
OTHERWISE_TOLD = {
    "view": "dropped",
    "lost": "leadership_lost",
    "ready": "elected",
    "subjectively_down": "objectively_down",
    "switched": "promoted",
}
"""The logged events that a chain shows as another kind."""
IN_TIMELINE = {"preserving": "self-preservation", "panic": "panic mode", "unwritable": "writes"}
POLICIES = [
    f"{stage}: {name}" for stage, kinds in FILTERS.items() for name, kind in kinds.items() if "panic" in kind.parameters
]


def run(*changes: str) -> sim.Results:
    return sim.run(sim.load_text(SYSTEM, "s.yaml", changes), workers=1)


def chain(*changes: str) -> dict[str, str]:
    """Return the text of each event, after checking it against the log."""
    cause = known_cause(results := run(*changes))
    assert check_events(results, "baseline", cause) and not results.causes
    texts = {link.event: link.text for one in cause.observations for link in one.links}
    timeline = " ".join(line.text for line in Events(results, ["baseline"]).paragraph(NamedTimers(())).lines)
    assert all((state in texts) <= (words in timeline) for state, words in IN_TIMELINE.items())
    return texts


def test_a_healthy_system_has_no_chain() -> None:
    assert known_cause(run("failures=null")) is None


def test_self_preservation_is_in_the_chain_only_if_it_occurs() -> None:
    assert "self-preservation" in chain("registry=eureka", "run.duration=6min")["preserving"]
    evicting = chain("registry={eureka: {self_preservation: false}}", "run.duration=6min")
    assert "expired" in evicting and "preserving" not in evicting


@pytest.mark.parametrize("registry", ["etcd", "consul"])
def test_a_registry_without_a_quorum_is_in_the_chain(registry: str) -> None:
    events = chain(f"registry={registry}", f"failures.quorum={{at: 10s, crash: [{registry}-1, {registry}-2]}}")
    assert registry in events["unwritable"]


@pytest.mark.parametrize("registry", ["etcd", "consul", "eureka", "kubernetes", "redis", "dns"])
def test_every_event_of_a_registry_has_a_kind(registry: str) -> None:
    (found,) = run(f"registry={registry}", f"failures.server={{at: 10s, pause: {registry}-1, for: 45s}}").runs
    logged = {OTHERWISE_TOLD.get(line.event, line.event) for line in found.journal}
    assert {"paused", "down"} <= logged <= KINDS.keys()


@pytest.mark.parametrize("policy", POLICIES)
def test_panic_mode_is_in_the_chain_only_below_its_threshold(policy: str) -> None:
    policy = policy.replace("envoy_weighted", "{envoy_weighted: {weights: [1, 1]}}")
    zones = ["nodes.app={count: 6, zones: [a, b]}", "services.api.nodes=app", "services.web.nodes=app"]
    changes = [*zones, f"services.web.calls.api={{health: haproxy, {policy}}}"]
    assert chain(*changes)["panic"].startswith("web enters panic mode")
    assert not run(*changes, "failures.dies.crash=[api-1, api-2]").runs[0].logged("panic")
