"""A fix wins on the runs that its table shows, does the same work, has legal values, and starts at the holder."""

import re

import pytest
from rich.console import Console

import sim
from sim.answer.causes.cause import RootCause
from sim.engine import simulate
from sim.search.causes.same_work import lost_work
from sim.search.causes.why import prove_cause
from sim.ui.report import print_summary
from tests.search.causes.chain_checks import check_fixes
from tests.search.causes.test_chains import CRASH

IMPORT = """
run: {duration: 120s, warmup: 5s, replications: 2}
stores: {celery: {rabbitmq: {queues: {imports: {}}}}}
services:
  web:
    endpoints:
      page: [{cpu: 2ms}]
      import: [{cpu: 500ms}, {repeat: {times: 1000, steps: [{publish: celery.imports}]}}]
  worker: {concurrency: {threads: {workers: 4}}, io: 300ms, consume: {celery.imports: {prefetch: 4}}}
traffic:
  users: {to: web.page, arrivals: poisson(20/s)}
  customer: {to: web.import, arrivals: {every: {period: 24h, at: 10s}}}
"""
HELD_POOL = """
run: {duration: 200s, replications: 2}
stores: {db: {postgres: {replicas: 0}}}
services:
  app:
    concurrency: {threads: {workers: 200}}
    calls:
      db: {timeout: 30s, transport: {tcp: {max_connections: 20}}}
      broker: {timeout: 60s}
    endpoints:
      page: [{cpu: 2ms}, {lock: {store: db, key: data, mode: shared, steps: [{call: db.read}, {io: 5ms}]}}]
      status: [{lock: {store: db, key: data, mode: shared, steps: [{call: db.read}, {call: broker}]}}]
  broker: {io: 5ms}
traffic:
  users: {to: app.page, arrivals: poisson(5/s), slo: {latency: 2s}}
  monitors: {to: app.status, arrivals: constant(1/s)}
failures: {stall: {at: 30s, pause: broker-1, for: 100s}}
"""
PAUSED_HOLDER = """
run: {duration: 50s, replications: 3}
stores: {kv: consul}
services:
  api: {instances: 2, steps: [{lock: {store: kv, key: a, lease: 10s, steps: [{io: 300ms}]}}]}
traffic: {u: {to: api, arrivals: constant(2/s), timeout: 3s}}
failures: {x: {at: 10.1s, pause: api-1, for: 35s}}
expect: [errors < 2%]
"""
LONG_PAUSE = ["run.duration=120s", "services.api.steps.0.lock.lease=30s", "failures.x.at=30.1s", "failures.x.for=80s"]
CONSUMER_GROUP = """
run: {duration: 120s, replications: 3}
stores: {bus: {kafka@4.0: {topics: {t: {partitions: 4}}}}}
services:
  api: {steps: [{publish: bus.t}]}
  c: {instances: 2, io: 2ms, consume: {bus.t: {group.protocol: PROTOCOL}}}
traffic: {u: {to: api, arrivals: poisson(20/s)}}
failures: {x: {at: 30s, crash: c-1}}
expect: [done_p99 < 10s]
"""
FLAPPING_CHECK = """
run: {duration: 10min, replications: 2}
registry: {consul: {interval: 5s, timeout: 1s}}
services:
  proxy: {steps: [{call: api}]}
  api: {instances: 2, endpoints: {main: [{cpu: 5ms}], health: [{fail: 15%}]}}
traffic: {users: {to: proxy, arrivals: poisson(10/s), timeout: 2s}}
"""
MIXED_QUEUE = """
run: {duration: 100s, warmup: 5s, replications: 1}
stores: {celery: {rabbitmq: {queues: {slow: {}}}}}
services:
  web:
    endpoints:
      upload: [{publish: celery.slow, endpoint: thumbnail}]
      import: [{repeat: {times: 400, steps: [{publish: celery.slow, endpoint: chunk}]}}]
  worker:
    concurrency: {threads: {workers: 4}}
    consume: {celery.slow: {prefetch: 4}}
    endpoints: {thumbnail: [{io: 50ms}], chunk: [{io: 400ms}]}
traffic:
  users: {to: web.upload, arrivals: poisson(5/s)}
  customer: {to: web.import, arrivals: {once: 10s}}
"""


def cause_of(text: str, *changes: str, thorough: bool = False) -> RootCause:
    results = sim.run(sim.load_text(text, "s.yaml", changes), workers=1)
    cause = sim.why(results, thorough=thorough)["baseline"]
    check_fixes(results.scenario, "baseline", cause)
    return cause


def changes_of(cause: RootCause) -> str:
    return " ".join(change for fix in cause.fixes for change in fix.changes)


@pytest.mark.slow
@pytest.mark.parametrize("changes", [[], LONG_PAUSE], ids=["short", "long"])
def test_a_fix_reduces_the_harm_in_its_own_table(changes: list[str]) -> None:
    shares = [float(row[1].rstrip(" %")) for row in cause_of(PAUSED_HOLDER, *changes).fix_table[1:]]
    assert all(share < shares[0] for share in shares[1:])


@pytest.mark.slow
def test_an_import_keeps_its_jobs() -> None:
    assert "repeat.times" not in changes_of(cause_of(IMPORT))


WORK = """
run: {duration: 20s, warmup: 0s, replications: 1}
stores: {celery: {rabbitmq: {queues: {jobs: {}, other: {}}}}, db: {postgres: {replicas: 0}}}
services:
  web:
    channels: {rows: {buffer: 100}}
    workers: {pool: {count: 2, range: rows, steps: [{io: 1ms}]}}
    steps:
      - repeat: {times: 3, steps: [{publish: celery.jobs}]}
      - repeat: {times: 3, steps: [{call: db.write}]}
      - repeat: {times: 3, steps: [{send: rows}]}
      - repeat: {times: 3, steps: [{call: db.read}]}
      - fail: 30%
  worker: {consume: {celery.jobs: {}, celery.other: {}}, steps: [{call: db.write}]}
traffic: {users: {to: web, arrivals: poisson(20/s), retry: {attempts: 3, on: [error]}}}
"""


@pytest.mark.parametrize(
    "change, lost",
    [
        ("services.web.steps.0.repeat.times=1", "jobs for celery"),
        ("services.web.steps.1.repeat.times=1", "writes to db"),
        ("services.web.steps.2.repeat.times=1", "jobs for web.rows"),
        ("services.worker.steps=[{io: 1ms}]", "writes to db"),
        ("services.web.steps.1.repeat.steps.0={call: db.write, optional: true, timeout: 1us}", "writes to db"),
        ("services.web.steps.3.repeat.times=1", ""),
        ("services.web.steps.0.repeat.steps.0.publish=celery.other", ""),
        ("traffic.users.retry=none", ""),
        ("services.web.steps.4.fail=0%", ""),
        ("services.web.limit={token_bucket: {rate: 5/s, burst: 5}}", ""),
    ],
)
def test_lost_work_is_measured(change: str, lost: str) -> None:
    scenario = sim.load_text(WORK, "s.yaml")
    before, after = (sim.run(one, workers=1).runs for one in (scenario, scenario.changed([change])))
    text = lost_work(scenario.forms["baseline"], before, after)
    assert lost in text and bool(text) == bool(lost), text


def test_a_change_that_drops_writes_is_rejected() -> None:
    cause = cause_of("""
    run: {duration: 20s, warmup: 0s, replications: 1}
    stores: {db: {postgres: {replicas: 0, write_cpu: 3ms}}}
    services: {web: {steps: [{repeat: {times: 100, steps: [{call: db.write}]}}]}}
    traffic: {users: {to: web, arrivals: poisson(3/s), slo: {latency: 200ms}}}""")
    assert not cause.fixes and re.search(r"only \d+ of [\d,]+ writes to db", cause.no_fix)


@pytest.mark.slow
def test_the_holder_of_a_pool_comes_before_a_larger_pool() -> None:
    cause = cause_of(HELD_POOL)
    assert cause.fix.names in [("finer locks",), ("timeout",), ("bulkhead",)]
    assert "endpoints.status" in changes_of(cause) and "max_connections" not in changes_of(cause)


def test_jobs_that_hold_the_consumers_get_their_own_queue() -> None:
    (fix,) = (fix for fix in cause_of(MIXED_QUEUE).fixes if fix.names == ("separate queue",))
    assert "publish=celery.chunk" in fix.options


@pytest.mark.parametrize("protocol, is_legal", [("classic", True), ("consumer", False)])
def test_a_session_stays_above_the_minimum_of_its_protocol(protocol: str, is_legal: bool) -> None:
    cause = cause_of(CONSUMER_GROUP.replace("PROTOCOL", protocol), thorough=not is_legal)
    assert ("session_timeout=" in changes_of(cause)) == is_legal


def test_a_flapping_check_gets_a_tolerant_threshold() -> None:
    assert cause_of(FLAPPING_CHECK).fix.changes == ("registry.consul.failures_before_critical=3",)


def test_each_fix_has_its_scorecard_and_the_full_output_compares_them() -> None:
    sim.why(results := sim.run(sim.load_text(CRASH, "s.yaml", ["failures.dies.for=10s"]), workers=1))

    def block(*, full: bool) -> str:
        print_summary(results, console := Console(width=120, record=True), full=full)
        return "  Fix " + console.export_text().partition("  Fix ")[2].partition("\n\n")[0].rstrip()

    count = len(results.causes["baseline"]["fixes"])
    assert block(full=False).count("with the fix") == block(full=False).count("Cost: ") == count > 1
    assert f"fix {count}" in block(full=True)


COMPARISON = """
run: {duration: 40s, warmup: 0s, replications: 1}
services: {web: {steps: [{call: api}]}, api: {instances: 2, io: 1ms}}
traffic: {users: {to: web, arrivals: constant(25/s)}}
variants: {calm: {}, crash: {failures: {dies: {at: 5s, crash: api-1, for: 25s}}}}
"""


def test_a_variant_without_the_fault_saves_its_rerun() -> None:
    results = sim.run(sim.load_text(COMPARISON, "s.yaml"), workers=1)
    alone, beside = (sim.why(one)["crash"] for one in (results.only(["crash"]), results))
    assert beside.reruns == alone.reruns - 1 and beside.sentence == alone.sentence


def test_the_run_without_faults_is_reused_without_changing_the_answer() -> None:
    def explained(*, is_known: bool) -> tuple[RootCause, int]:
        results, models = sim.run(sim.load_text(CRASH, "s.yaml"), workers=1), []
        if is_known:
            assert results.runs[0].without_faults()
        cause = prove_cause(results, "baseline", lambda model, number: models.append(model) or simulate(model, number))
        return cause, len(models)

    (cause, count), (same, fewer) = explained(is_known=False), explained(is_known=True)
    assert (same.sentence, same.fixes, fewer) == (cause.sentence, cause.fixes, count - 1)
