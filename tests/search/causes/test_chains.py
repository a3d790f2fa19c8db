"""`Why` tells what happened, and `Fix` offers standard remedies."""

import math
import re
from dataclasses import asdict, replace
from functools import cache

import pytest
from rich.console import Console

import sim
from sim.accounting.registry import mechanisms
from sim.answer.causes.cause import RootCause
from sim.answer.why.event_kinds import KINDS
from sim.answer.why.groups import PHRASES, STANDING
from sim.engine.observed.flow_backlogs import notable_backlogs
from sim.model.filters import FILTERS
from sim.search.causes.catalogue import catalogue, keeps_its_parts
from sim.search.causes.holders import AT_HOLDER
from sim.search.causes.proposals import DEFENCES, PROPOSALS
from sim.ui.report import print_summary, results_html
from tests.answer.recomputed import check_wording
from tests.marks import slow_except
from tests.search.causes.candidates import known_cause
from tests.search.causes.chain_checks import check_events, check_fixes
from tests.search.causes.test_cases import CASES, run

CRASH = """
run: {duration: 40s, warmup: 0s, replications: 1}
services: {web: {steps: [{call: api}]}, api: {instances: 2, io: 1ms}}
traffic: {users: {to: web, arrivals: constant(25/s)}}
failures: {dies: {at: 5s, crash: api-1, for: 25s}}
"""


OVERLAP = """
run: {duration: 30s, warmup: 0s, replications: 1}
nodes: {front: {count: 2, zones: [a, b]}, back: {count: 2, zones: [c]}}
services:
  web: {nodes: front, instances: 2, steps: [{call: api}]}
  api: {nodes: back, instances: 2, io: 1ms}
traffic: {users: {to: web, from: {zone: a}, arrivals: poisson(100/s), timeout: 1s}}
failures:
  zone b goes down: {at: 10s, for: 10s, outage: {zone: b}}
  second: {at: 10s, for: 10s, crash: TARGET}
"""


@pytest.mark.slow
@pytest.mark.parametrize("target, instance, share", [("back-2", "api-2", 1 / 3), ("web-1", "web-1", 1 / 2)])
def test_each_of_two_overlapping_faults_explains_only_its_own_failures(
    target: str, instance: str, share: float
) -> None:
    results = sim.run(sim.load_text(OVERLAP.replace("TARGET", target), "overlap.yaml"), workers=1)
    (cause,) = sim.why(results).values()
    of_zone, of_crash = (
        next(one for one in cause.observations if name in one.sentence) for name in ("web-2", instance)
    )
    assert "zone b goes down" in of_zone.text and "crashes" not in of_zone.text
    assert "crashes" in of_crash.text and "zone b" not in of_crash.text
    assert of_crash.share == pytest.approx(share, abs=3 * math.sqrt(share * (1 - share) / traced_failures(results)))


def traced_failures(results: sim.Results) -> int:
    return sum(blame.followed for blame in results.runs[0].blame if blame.harm == "failed")


@cache
def explained(name: str) -> tuple[sim.Results, RootCause]:
    ((variant, cause),) = sim.why(results := run(name)).items()
    check_events(results, variant, cause)
    check_fixes(results.scenario, variant, cause)
    return results, cause


def events(cause: RootCause) -> list[str]:
    return [link.event for link in cause.observations[0].links if link.event]


@pytest.mark.parametrize("name, lease", [("why-blames-etcd-nodes", "10s"), ("why-omits-lease", "30s")])
def test_an_expired_lease_has_its_cause_and_its_setting(name: str, lease: str) -> None:
    _, cause = explained(name)
    fault, expiry, dropped, *_ = cause.observations[0].links
    assert "100 % of the failed requests found no instance" in cause.observations[0].sentence
    assert events(cause) == ["fault", "expired", "view", "fault_ended", "view"]
    assert (expiry.setting, expiry.cause_s, dropped.cause_s) == (f"lease: {lease}", fault.time_s, expiry.time_s)
    assert [fix.names for fix in cause.fixes] == [("longer lease",)] and cause.fix.after == 0.0


def test_the_chain_needs_no_rerun() -> None:
    cause = known_cause(run("why-omits-lease"))
    assert not cause.is_confirmed and events(cause) == events(explained("why-omits-lease")[1])


def test_the_oracle_notices_an_invented_time() -> None:
    results, cause = explained("why-omits-lease")
    first = cause.observations[0]
    wrong = replace(first, links=(replace(first.links[1], time_s=70.0),))
    assert check_events(results, "baseline", cause) == 5
    with pytest.raises(AssertionError):
        check_events(results, "baseline", replace(cause, observations=(wrong,)))


def test_the_chain_and_the_table_are_printed_and_stored() -> None:
    (results, cause), console = explained("why-omits-lease"), Console(width=110, record=True)
    print_summary(results, console)
    text = console.export_text()
    assert re.search(r"\n +40.0 s  planner-1 hangs", text) and re.search(r"flow +measure +as it is +with the fix", text)
    assert "<li>40.0 s: planner-1 hangs" in results_html(results) and RootCause.from_data(asdict(cause)) == cause


@pytest.mark.slow
def test_failures_come_first_and_distance_is_not_on_their_chain() -> None:
    _, cause = explained("why-blames-distance")
    assert re.match("100 % of the failed .* cache .called by cart", cause.observations[0].sentence)
    assert "late" in cause.observations[1].sentence and "latency" not in cause.sentence


def test_a_harmless_fault_at_the_same_time_is_not_on_the_chain() -> None:
    sentence = explained("node-oom")[1].sentence
    assert "runs out of memory" in sentence and "jitter" not in sentence


def test_requests_behind_a_hanging_call_are_told_apart() -> None:
    assert "no free worker in web, behind" in explained("hang-timeout")[1].observations[1].sentence


@pytest.mark.slow
def test_a_stale_value_has_one_example_and_no_fix_disables_the_cache() -> None:
    _, cause = explained("fix-disables-cache-without-price")
    written, stored, *_ = cause.observations[0].links
    assert events(cause) == ["overwritten", "stale_stored", "stale_hit"]
    assert stored.time_s - written.time_s < 0.201  # the loader read before the write, and then took 200 ms
    assert not any(re.search(r"ttl: [\d.]+[mu]s", fix.options) for fix in cause.fixes)


def test_timers_stay_legal_and_each_earns_its_place() -> None:
    changes = explained("fix-below-patroni-minimum")[1].fix.changes
    assert changes == ("stores.pg.postgres.ttl=20s", "stores.pg.postgres.retry_timeout=3s")


@pytest.mark.slow
@pytest.mark.parametrize(
    "name, change, text",
    [
        ("fix-deletes-lock", "lock.mode=row", "gives up mutual exclusion"),
        ("scatter-fix-never-hedges", "leaf.hedge={after: 10ms, attempts: 2}", "idempotent"),
    ],
)
def test_the_standard_remedy_is_chosen(name: str, change: str, text: str) -> None:
    (fix,) = explained(name)[1].fixes
    assert fix.changes[0].endswith(change) and text in fix.sentence and fix.after < 0.05 * fix.before


@pytest.mark.slow
def test_each_part_of_a_combined_fix_is_needed() -> None:
    results, cause = explained("two-causes")
    assert len(cause.fix.changes) == 2
    for change in cause.fix.changes:
        assert known_cause(sim.run(results.scenario.changed([change]), workers=1), results.variants[0]).is_trouble


def built_in(stage: str) -> list[str]:
    return [name for name, kind in FILTERS[stage].items() if kind.__module__.startswith("sim.")]


@pytest.mark.parametrize("kind", built_in("breaker"))
def test_every_breaker_is_on_the_chain(kind: str) -> None:
    changes = [f"services.web.calls.api.breaker={kind}", "services.api.instances=1"]
    cause = known_cause(sim.run(sim.load_text(CRASH, "s.yaml", changes), workers=1))
    (opened,) = (link for one in cause.observations for link in one.links if link.event == "breaker_open")
    assert opened.cause_s == 5.0 and opened.setting.startswith("open_for: ")


@pytest.mark.parametrize("kind", built_in("eject"))
def test_every_ejection_is_on_the_chain(kind: str) -> None:
    keys = "{share: 50%, failures: 40%, failure_servers: 2}" if "share" in FILTERS["eject"][kind].parameters else "{}"
    changes = [f"services.web.calls.api.eject={{{kind}: {keys}}}"]
    cause = known_cause(sim.run(sim.load_text(CRASH, "s.yaml", changes), workers=1))
    (ejected,) = (link for link in cause.observations[0].links if link.event == "ejected")
    assert (ejected.subject, ejected.cause_s) == ("api-1", 5.0) and ejected.setting.startswith("out_for: ")


@pytest.mark.parametrize(
    "change, is_kept",
    [("nodes.control.zones=[b]", False), ("services.rpc.instances=1", False), ("registry.etcd.lease=1min", True)],
)
def test_a_fix_may_not_evade_the_fault(change: str, is_kept: bool) -> None:
    scenario = sim.load(CASES / "why-blames-etcd-nodes.yaml", ["nodes.spare={zones: [c]}"])
    assert keeps_its_parts(scenario.resolve("baseline"), scenario.changed([change]).resolve("baseline")) == is_kept


def test_the_declarations_name_only_what_exists() -> None:
    known = {mechanism.name for mechanism in mechanisms()}
    proposed = {*PROPOSALS, *AT_HOLDER}
    assert {*STANDING, *DEFENCES} <= known and proposed <= catalogue().keys()
    for remedy in catalogue().values():
        assert remedy.answers and remedy.values and remedy.gives_up and (remedy.mechanisms or remedy.name in proposed)
        assert set(remedy.mechanisms) <= known and set(remedy.unless) <= PHRASES.keys()
    for kind in KINDS.values():
        assert {*kind.causes.split(), *kind.ends.split()} <= {*KINDS, "fault"}


INCIDENTS = {
    "primary-surge": ("too many connections.*nodes.dbs.cores: 2 → 6", "db.read_stale"),
    "post-flood": ("bots.arrivals.spike.peak: 200/s → 1/s.*origin.cores: 1 → 4", "origin"),
    "rotation": ("consul.interval: 40s → 4s", "min_ready"),
    "lost-writes": ("replication stalls.*loses acknowledged writes", "synchronous=on"),
    "dns-health": ("dns removes api-1.*api.registry: not set → static", "instances"),
    "retries": ("retry: {attempts: 4} → none", r"^\S+ \S+ 4, budget"),
    "stale-dns": ("^(?!.*shutdown).*keep: forever", "keep=ttl$"),
    "stampede": ("single_flight: not set → true", "single_flight"),
    "hpa": ("kubernetes.min: 2 → 4", "min=6"),
    "pool": (
        "too many connections.*task.main hold .* wait for jira",
        r"^\S+ 'services.task.steps=\[\{call: jira\}, \{lock.*default_pool_size",
    ),
    "visibility": ("visibility_timeout: 30s → 10min", "visibility_timeout"),
    "drain": ("evicts osd-1", "disruption_budget"),
    "redis-loss": ("^(?!.*sentinel).*kv-2 is promoted", "wait="),
    "held-transaction": ("worker.consolidate hold (19|20) of 20 slots, while they wait for llm", "steps|limit"),
    "visibility-duplicates": ("processed twice.*visibility_timeout: 5s → 100s", "visibility_timeout"),
    "shared-cache": ("keys begin to be evicted.*traffic.reports removed", "memory="),
    "two-stalls": ("“stall”.*kv-2 is promoted.*stall removed and failures.second stall removed .*→ 0", "down_after=4s"),
}


FAST_INCIDENTS = [
    "lost-writes", "retries", "stale-dns", "stampede", "visibility", "drain", "visibility-duplicates", "shared-cache",
]  # fmt: skip


@pytest.mark.parametrize("name", slow_except(INCIDENTS, FAST_INCIDENTS))
def test_models_of_public_incidents(name: str) -> None:
    (_, cause), (why, fix) = explained(f"../incidents/{name}"), INCIDENTS[name]
    assert re.search(why, cause.sentence) and re.search(fix, " ".join(one.options for one in cause.fixes))


def test_a_poison_message_leaves_the_figures_plausible() -> None:
    results = run("../incidents/poison-crash")
    assert not any(one.stopped for one in results.runs) and results.runs[0].stopped_at_s < 300.0
    assert not results.notes
    assert all(wait_s < 300.0 for wait_s in notable_backlogs(results.runs, results.models["baseline"]).values())


def test_a_block_that_never_hits_has_an_effect_on_a_shared_cache() -> None:
    assert not run("../incidents/shared-cache").notes


def test_separate_incidents_at_one_service_have_separate_chains() -> None:
    later = ["failures.dies.for=5s", "failures.host={at: 30s, crash: api-host-2, for: 5s}", "traffic.users.timeout=1s"]
    (cause,) = sim.why(sim.run(sim.load_text(CRASH, "s.yaml", later), workers=1)).values()
    faults = [[link.time_s for link in one.links if link.event == "fault"] for one in cause.observations]
    assert sorted(faults) == [[5.0], [30.0]]


def why_blocks(variants: str) -> list[str]:
    text = CRASH.partition("failures:")[0] + f"variants: {variants}"
    sim.why(results := sim.run(sim.load_text(text, "s.yaml", ["traffic.users.timeout=1s"]), workers=1))
    print_summary(results, console := Console(width=200, record=True))
    return [block for block in console.export_text().split("\n\n") if "  Why  " in block]


@pytest.mark.slow
@pytest.mark.parametrize("other", ["pause: api-1", "crash: api-2", "crash: [api-1, api-2]"])
def test_variants_with_different_chains_do_not_share_one(other: str) -> None:
    faults = (f"{{failures: {{it: {{at: 5s, for: 9s, {fault}}}}}}}" for fault in ("crash: api-1", other))
    assert [block.split()[0] for block in why_blocks("{{a: {}, b: {}}}".format(*faults))] == ["a", "b"]


def test_variants_that_differ_only_in_figures_share_a_chain() -> None:
    faults = (f"{{failures: {{it: {{at: {at}, for: 9s, crash: api-1}}}}}}" for at in ("5s", "7s"))
    (block,) = why_blocks("{{a: {}, b: {}}}".format(*faults))
    assert block.startswith("a and b\n") and "The figures are those of a" in block


RARE_LOSS = """
run: {duration: 25s, warmup: 0s, replications: 4, seed: 3}
nodes: {r: {count: 2}, spare: {count: 3}}
stores:
  kv: {redis: {nodes: r, sentinel_nodes: spare, replicas: 1, down_after: 3s}}
  bus: {kafka: {topics: {mail: {}}}}
services:
  api: {steps: [{call: kv.set, timeout: 1s}, {publish: bus.mail}]}
  index: {io: 1ms, consume: {bus.mail: {}}}
  notify: {io: 1ms, consume: {bus.mail: {}}}
traffic: {users: {to: api, arrivals: poisson(30/s), key: uniform(100)}}
failures:
  replication stalls: {at: 9.98s, partition: [{node: r-1}, {node: r-2}], for: 1s}
  dies: {at: 10s, crash: kv-1}
"""


@pytest.mark.slow
def test_harm_to_data_has_its_example_from_a_run_in_which_it_occurs() -> None:
    results = sim.run(sim.load_text(RARE_LOSS, "s.yaml"), workers=1)
    (cause,) = sim.why(results).values()
    check_events(results, "baseline", cause)
    (lost,) = (one for one in cause.observations if "then lost" in one.sentence)
    assert lost.replication not in (None, cause.replication)
    assert [link.event for link in lost.links if link.event][-2:] == ["promoted", "lost_writes"]
    few = sim.run(sim.load_text(RARE_LOSS, "s.yaml"), replications=1, workers=1)  # too few messages for a p99
    assert "too few" in few.select(flow="*index*").table("p99").note.item()
    assert list(check_wording(few)) and list(check_wording(results))


def cause_of(text: str, *changes: str) -> RootCause:
    results = sim.run(sim.load_text(text, "s.yaml", changes), workers=1)
    (cause,) = sim.why(results).values()
    check_events(results, "baseline", cause)
    return cause


def chain_texts(cause: RootCause, index: int = 0) -> str:
    return " | ".join(link.text for link in cause.observations[index].links)


def test_simultaneous_faults_at_different_services_have_separate_chains() -> None:
    cause = cause_of("""
    run: {duration: 40s, warmup: 0s, replications: 1}
    services:
      web: {endpoints: {x: [{call: api}], y: [{call: db, timeout: 400ms}]}}
      api: {instances: 2, io: 1ms}
      db: {io: 30ms}
    traffic: {users: {to: {web.x: 60%, web.y: 40%}, arrivals: poisson(25/s)}}
    failures: {dies: {at: 5s, crash: api-1, for: 25s}, lag: {at: 5s, slow: db, factor: 0.05, for: 25s}}""")
    chains = {"“lag”" in (text := chain_texts(cause, index)): text for index in range(2)}
    assert "api-1" not in chains[True] and "“lag” ends" in chains[True] and "api-1 crashes" in chains[False]


def test_a_chain_has_the_instances_that_failed_before_the_first_request_did() -> None:
    cause = cause_of("""
    run: {duration: 70s, warmup: 10s, replications: 1}
    registry: kubernetes
    services:
      api:
        instances: 3
        start: {boot: 20s}
        liveness_probe: {period: 3s, initial_delay: 25s}
        endpoints: {health: [{call: db}], main: [{cpu: 2ms}]}
      db: {io: 2ms, registry: static}
    traffic: {users: {to: api.main, arrivals: poisson(20/s), timeout: 1s}}
    failures: {db down: {at: 30s, crash: db-1, for: 15s}}""")
    assert re.search("restart api-1, api-2 and api-3 .* users drops api-1, api-2 and api-3", chain_texts(cause))


def test_a_failover_ends_when_the_callers_find_the_new_primary() -> None:
    cause = explained("fix-below-patroni-minimum")[1]
    *_, elected, found = (link for link in cause.observations[0].links if link.event)
    assert found.text == "api begins to call pg-2 (inter: 3s, rise: 2)" and found.time_s > elected.time_s


def test_a_small_sample_is_given_as_a_count() -> None:
    results = sim.run(sim.load_text(CRASH, "s.yaml", ["failures.dies.for=700ms"]), workers=1)
    assert re.match(r"(\d+) of \1 traced failed requests", known_cause(results).sentence)


def test_a_request_that_dies_with_its_host_gets_no_response() -> None:
    changes = ["failures.dies.crash=api-host-1", "services.api.io=500ms", "traffic.users.timeout=1s"]
    results = sim.run(sim.load_text(CRASH, "s.yaml", [*changes, "run.duration=7s"]), workers=1)
    assert any(blame.how == "dead" and blame.timed_out for blame in results.runs[0].blame)
    assert "100 % of the failed requests got no response" in known_cause(results).sentence


def test_an_error_names_the_mechanism_that_raised_it() -> None:
    assert (
        "timed out in api waiting for the lock sku in hot" in explained("fix-deletes-lock")[1].observations[0].sentence
    )


def test_a_slow_endpoint_gets_a_bulkhead() -> None:
    cause = cause_of("""
    run: {duration: 40s, warmup: 0s, replications: 1}
    services:
      api: {concurrency: {threads: {workers: 8, queue: 30}}, endpoints: {get: [{io: 20ms}], export: [{io: 5s}]}}
    traffic:
      users: {to: api.get, arrivals: poisson(100/s), slo: {latency: 200ms}}
      batch: {to: api.export, arrivals: {spike: {base: 0.1/s, peak: 10/s, at: 10s, for: 15s}}}""")
    (fix,) = (fix for fix in cause.fixes if fix.names == ("bulkhead",))
    assert fix.changes == ("traffic.batch.limit={fixed: {concurrent: 4}}",) and fix.after < 0.2 * fix.before


def test_a_hanging_cache_gets_a_short_timeout_without_retries() -> None:
    cause = cause_of("""
    run: {duration: 30s, warmup: 0s, replications: 1}
    stores: {hot: redis}
    defaults: {calls: {timeout: 1s, retry: {attempts: 2}}}
    services: {api: {steps: [{call: db, cache: {shared: {in: hot, ttl: 60s}}}]}, db: {io: 50ms}}
    traffic: {users: {to: api, arrivals: poisson(30/s), key: zipf(100), slo: {latency: 400ms}}}
    failures: {hangs: {at: 10s, pause: hot-1, for: 8s}}""")
    assert "calls.hot.retry=none" in cause.fix.options and cause.fix.after < 0.1 * cause.fix.before


def test_figures_of_an_overload_agree_with_the_file() -> None:
    scaled = "{cores: 1, cpu: 25ms, start: {boot: 20s}, autoscale: {kubernetes: {min: 1, max: 8, cpu: 60%}}}"
    text = f"""
    run: {{duration: 120s, warmup: 10s, replications: 1}}
    services: {{api: {scaled}}}
    traffic: {{users: {{to: api, timeout: 1s, arrivals: {{spike: {{base: 20/s, peak: 90/s, at: 25s, for: 95s}}}}}}}}"""
    assert re.search(r"spikes from 20/s to 90/s for 95s.*kubernetes.min: 1 → ", cause_of(text).sentence)


def test_a_clearly_better_fix_comes_first() -> None:
    cause = cause_of(CRASH, "failures.dies.for=10s")
    assert len(cause.fixes) > 1 and cause.fix.after == 0.0 and cause.fixes[-1].after > 0.1 * cause.fix.before
