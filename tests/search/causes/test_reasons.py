"""A failure keeps its reason up to the user's request, and `Why` and the count of failures name it."""

import inspect
import re
from pathlib import Path
from typing import NamedTuple

import pytest
from rich.console import Console

import sim
from sim.answer.causes.cause import RootCause
from sim.answer.causes.failure_counts import FailureCounter
from sim.answer.causes.failures import FailureSummary, summarize_failures
from sim.engine.observed.run import CALLS
from sim.experiment.store import load_results, save_results
from sim.model.filters import FILTERS
from sim.model.limits import LIMITS
from sim.model.reasons import PHRASES
from sim.ui.report import print_summary
from tests.search.causes.candidates import failed_text, known_cause
from tests.search.causes.chain_checks import check_events
from tests.search.causes.failing_systems import BASE, CASES, DB, define_plugins, steps
from tests.validation.pairs.covering import recorded_rows
from tests.validation.pairs.features import load_tree, tree_of

GENERIC = re.compile(r"got an error from|\bfailed in |end(ed)? with an error")


def simulate(*changes: str, text: str = BASE) -> sim.Results:
    define_plugins()
    return sim.run(sim.load_text(text, "s.yaml", changes), workers=1)


class Explained(NamedTuple):
    cause: RootCause
    failures: FailureSummary


def answered(*changes: str, text: str = BASE) -> Explained:
    results = simulate(*changes, text=text)
    found = Explained(known_cause(results), summarize_failures(results, "baseline"))
    check_events(results, "baseline", found.cause)
    assert found.failures.failed_count == sum(
        scope.cohort.offered - scope.cohort.outcomes["ok"] for scope in results.runs[0].scopes if scope.kind == "source"
    )
    return found


@pytest.mark.parametrize("name", CASES)
def test_why_and_failed_name_the_reason(name: str) -> None:
    found = answered(*CASES[name].changes)
    first, failed = found.cause.observations[0].sentence, found.failures.sentence
    assert re.search(CASES[name].words, first) and re.search(CASES[name].words, failed), (first, failed)
    assert name.partition(",")[0] in {reason.reason for reason in found.failures.reasons}
    assert not GENERIC.search(first) and "/tests/" not in first + failed


def test_each_reason_has_a_case() -> None:
    elsewhere = {"declared", "crashed", "unrecorded", "custom_step", "client_filter", "merged"}
    rare = {"rolled_back", "unlocked", "commit_aborted", "too_few_replies", "not_replicated", "no_room"}
    rare |= {"replica_timeout", "not_published", "connection_reset", "connection_refused"}
    assert {name.partition(",")[0] for name in CASES} == PHRASES.keys() - elsewhere - rare


@pytest.mark.parametrize("block", ["{fail: 30%}", "{lock: {store: db, key: k, steps: [{fail: 30%}]}}"])
def test_a_declared_failure_keeps_the_plain_words(block: str) -> None:
    found = answered(DB, steps(f"{{call: back, optional: true, timeout: 1ms}}, {block}"))
    assert found.cause.sentence.startswith("100 % of the failed requests got an error from app")
    assert re.fullmatch(r"\d+ %: \d+ failed in app", found.failures.sentence)


def test_two_reasons_in_one_handler_are_counted_apart() -> None:
    results = simulate(steps("{mutex: {key: k, wait: 5ms, steps: [{io: 40ms}]}}, {fail: 50%}"))
    found = Explained(known_cause(results), summarize_failures(results, "baseline"))
    counts = {reason.reason: reason.count for reason in found.failures.reasons}
    assert counts.keys() == {"mutex_timeout", "declared"} and len(found.cause.observations) == 2
    succeeded = results.runs[0].scope("source", "users").cohort.outcomes["ok"]
    assert abs(counts["declared"] - succeeded) < 4 * (counts["declared"] + succeeded) ** 0.5  # a fair coin


def test_every_limit_and_filter_that_can_refuse_declares_a_reason() -> None:
    for kind in (*LIMITS.values(), *(kind for stage in FILTERS.values() for kind in stage.values())):
        source = Path(inspect.getfile(kind)).read_text("utf-8")
        if kind.__module__.startswith("sim.") and re.search(r"\b(REFUSE|DROP_OLDEST|refuse\()", source):
            params = dict.fromkeys(kind.parameters, 1)
            assert kind._reasons(params), kind.name


def test_the_text_of_an_exception_is_printed_as_it_is() -> None:
    print_summary(simulate(*CASES["exception"].changes), console := Console(width=200, record=True))
    assert " ".join(console.export_text().split()).count("(“[/bold] {0} {no} balance”)") == 1


def test_reasons_are_saved(tmp_path: Path) -> None:
    results = simulate(*CASES["exception, varying"].changes)
    save_results(results, tmp_path)
    loaded = load_results(tmp_path)
    assert loaded.runs[0].failure_origins == results.runs[0].failure_origins
    assert loaded.runs[0].blame == results.runs[0].blame
    assert failed_text(loaded) == failed_text(results)


@pytest.mark.slow
@pytest.mark.parametrize("part", range(16))
def test_no_combination_of_features_fails_without_a_reason(part: int) -> None:
    """Walk over rows that have every step, store, filter, limit and fault."""
    for row in recorded_rows()[part::64]:
        tree = tree_of(row)
        tree["run"] |= {"replications": 1}
        results = sim.run(load_tree(tree), workers=1)
        run = results.runs[0]
        calls = [scope for scope in run.scopes if scope.kind in CALLS and not scope.call.caller.probe]
        origins = FailureCounter(run, results.models["baseline"]).of_calls(calls)
        kinds = {reason.kind for origin in origins for reason in origin.reasons}
        assert not [one for one in origins if one.ended in ("error", "shed", "barred") and not one.reasons], row
        silent = [one for one in run.blame if not one.reasons and (one.how in ("fails", "barred") or one.turned_away)]
        assert "unrecorded" not in kinds and not silent, (origins, silent, row)
        assert "declared" not in kinds or "'fail'" in repr(tree), row


BURST = """
run: {duration: 150s, replications: 1}
stores: {db: {postgres: {replicas: 0}}}
services:
  app:
    calls: {db: {timeout: 2s, transport: {tcp: {max_connections: 10}}}}
    steps: [{lock: {store: db, key: runs, steps: [{io: 150ms}, {call: db.write}]}}]
traffic: {jobs: {to: app, key: uniform(1000000), arrivals: {cron: {schedule: "* * * * *", requests: 300}}}}
"""


@pytest.mark.slow
def test_transactions_that_give_up_on_the_pool_are_timeouts() -> None:
    found = answered(text=BURST)
    assert all("waiting for a connection to db" in line for line in (found.cause.sentence, found.failures.sentence))
    assert "max_connections: 10 → " in sim.why(simulate(text=BURST))["baseline"].sentence


JOBS = """
run: {duration: 20s, warmup: 0s, replications: 1}
stores: {bus: {rabbitmq: {queues: {mail: {}}}}}
services:
  web: {steps: [{publish: bus.mail}]}
  app: {steps: [{mutex: {key: k, wait: 5ms, steps: [{io: 90ms}]}}], consume: {bus.mail: {prefetch: 9, failed: discard}}}
traffic: {users: {to: web, arrivals: poisson(25/s)}}
"""


def test_a_failed_job_keeps_its_reason() -> None:
    first = answered(text=JOBS).cause.observations[0].sentence
    assert "give up on" in first and "timed out in app waiting for the mutex k" in first


LOGINS = """
run: {duration: 30s, replications: 1}
stores: {hot: {redis: {memory: 4MB, evict: allkeys-lru, data: {"login:{0..299}": known}}}}
services: {web: {process: web}}
traffic:
  users: {to: web.visit, key: uniform(300), arrivals: poisson(10/s)}
  reports: {to: web.report, key: uniform(250), arrivals: poisson(20/s)}
"""


@pytest.mark.slow
def test_evicted_logins_are_on_the_chain() -> None:
    class Web(sim.Process):
        async def visit(self, key):
            if await self.redis("hot").get(f"login:{key}") is None:
                await self.redis("hot").set(f"login:{key}", "u" * 200, ex=86400)
                raise sim.CallError("logged out", is_definite=True)

        async def report(self, key):
            await self.redis("hot").set(f"report:{key}", "x" * 20000, ex=3600)

    (observation,) = answered(text=LOGINS).cause.observations
    assert re.search(r"CallError at test_reasons.py:\d+ \(“logged out”\)", observation.sentence)
    assert [(link.event, link.setting) for link in observation.links] == [
        ("memory_full", "memory: 4MB, evict: allkeys-lru")
    ]
    roomy = simulate("stores.hot.redis.memory=8MB", text=LOGINS)
    assert not roomy.runs[0].logged("memory_full") and not failed_text(roomy)


CACHED = """
run: {duration: 30s, warmup: 0s, replications: 1}
services:
  app: {steps: [{call: back, cache: CACHE}]}
  back: {concurrency: {threads: {workers: 1}}, io: 25ms, response: 100kB}
traffic: {users: {to: app, arrivals: poisson(50/s), key: uniform(500), timeout: 2s, slo: {latency: 100ms}}}
"""


@pytest.mark.parametrize(
    "cache, store, text",
    [
        ("{shared: {in: hot, ttl: 1h}}", "{redis: {memory: 2MB, evict: allkeys-lru}}", "hot-1 is full, and keys begin"),
        ("{shared: {in: hot, ttl: 1h}}", "{memcached: {memory: 2MiB}}", "hot-1 is full, and keys begin"),
        ("{local: {entries: 10}}", "", "the cache of back in app-1 is full (entries: 10)"),
    ],
)
def test_a_full_cache_is_on_the_chain_of_the_service_behind_it(cache: str, store: str, text: str) -> None:
    assert (
        text
        in answered(*([f"stores.hot={store}"] if store else []), text=CACHED.replace("CACHE", cache)).cause.sentence
    )


def test_a_consumer_that_is_expelled_from_its_group_is_on_the_chain() -> None:
    found = answered(
        text="""
    run: {duration: 40s, warmup: 0s, replications: 1}
    stores: {bus: {kafka: {topics: {mail: {partitions: 2}}}}}
    services: {app: {io: 200ms, consume: {bus.mail: {max_poll_interval: 2s}}}}
    traffic: {users: {to: bus.mail, arrivals: poisson(20/s)}}"""
    )
    assert "app-1 is too slow, and leaves its group (max_poll_interval: 2s)" in found.cause.sentence


@pytest.mark.slow
def test_a_backlog_names_the_burst_and_not_the_short_jobs_behind_it() -> None:
    results = simulate(
        text="""
    run: {duration: 50s, warmup: 5s, replications: 1}
    stores: {bus: {rabbitmq: {queues: {jobs: {}}}}}
    services:
      web:
        endpoints:
          page: [{publish: bus.jobs, endpoint: mail}]
          import: [{repeat: {times: 400, steps: [{publish: bus.jobs, endpoint: chunk}]}}]
      worker:
        endpoints: {mail: [{io: 20ms}], chunk: [{io: 300ms}]}
        consume: {bus.jobs: {prefetch: 4, endpoint: mail}}
    traffic:
      users: {to: web.page, arrivals: poisson(20/s)}
      customer: {to: web.import, arrivals: {every: {period: 24h, at: 10s}}}"""
    )
    why = sim.why(results)["baseline"].sentence
    assert "worker.chunk hold" in why and "mail" not in why and "repeat.times" not in why
