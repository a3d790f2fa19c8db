"""Effects against closed forms. Each tolerance is four standard errors."""

import math

import numpy as np
import pytest

from sim.engine.effects.recorder import _p99
from sim.engine.observed.effects import effect_totals, mean_count
from tests.validation.effects.designs import BROKERS, SINGLE, block, effect, runs_of, service, shipping


def about_share(share: float, trials: float):
    return pytest.approx(share, abs=4 * math.sqrt(share * (1 - share) / trials))


def charges(step: dict, q: float, attempts: int, **tree):
    lost = {"choose": [{"weight": q, "steps": [{"io": "1s"}]}, {"weight": 1 - q, "steps": []}]}
    users = {"timeout": "100ms", "retry": {"attempts": attempts}}
    return effect_totals(runs_of({"services": {"api": service(step, lost)}} | tree, rate=2000, users=users))["charge"]


@pytest.mark.parametrize("q, attempts", [(0.1, 2), (0.3, 3), (0.6, 6)])
def test_lost_responses_repeat_an_effect_unless_it_has_a_key(q: float, attempts: int) -> None:
    total = charges(effect("charge"), q, attempts)
    error = math.sqrt(q / total.requests) / (1 - q)
    assert total.occurrences / total.requests == pytest.approx((1 - q**attempts) / (1 - q), abs=4 * error)
    keyed = charges(block("idempotent", "db", effect("charge")), q, attempts, stores={"db": SINGLE})
    assert keyed.occurrences == keyed.requests == total.requests


@pytest.mark.parametrize("count", [1, 99, 100, 101, 20_000])
@pytest.mark.parametrize("sampled_offset", [0.0, 100.0])
def test_the_p99_is_exact_even_if_its_sample_is_unrepresentative(count: int, sampled_offset: float) -> None:
    values = np.random.default_rng(count).exponential(size=count)
    values[::100] += sampled_offset
    assert _p99(values) == np.sort(values)[math.ceil(0.99 * count) - 1]


def test_a_key_in_memory_helps_only_at_the_same_instance() -> None:
    api = service(block("idempotent", None, effect("charge")), {"fail": "40%"}, instances=4)
    users = {"balance": "random", "retry": {"attempts": 2}}
    total = effect_totals(runs_of({"services": {"api": api}}, rate=2000, users=users))["charge"]
    assert total.duplicates / total.requests == about_share(0.4 * 3 / 4, total.requests)


@pytest.mark.parametrize("keyed", [effect("charge"), {"call": "bank"}])
@pytest.mark.parametrize("where", ["branch", "version"])
def test_a_key_holds_when_the_retry_takes_another_branch_or_version(where: str, keyed: dict) -> None:
    old = [block("idempotent", "db", keyed), {"fail": "50%"}]
    new = [{"cpu": "10us"}, block("idempotent", "db", {"io": "1ms"}, keyed, ttl="1h"), {"fail": "50%"}]
    either = [{"choose": [{"weight": 1, "steps": steps} for steps in (old, new)]}]
    api = service(*(either if where == "branch" else old), instances=4, start={"boot": "2s"})
    tree = {"stores": {"db": SINGLE}, "services": {"api": api, "bank": service(effect("charge"))}}
    if where == "version":
        tree |= {"registry": "kubernetes", "rollouts": {"v2": {"service": "api", "at": "1s", "change": {"steps": new}}}}
    total = effect_totals(runs_of(tree, users={"retry": {"attempts": 2}}))["charge"]
    assert total.duplicates == 0 and total.occurrences > 800


def test_nested_and_unrelated_steps_have_their_own_keys() -> None:
    plain = block("idempotent", "db", {"io": "1s"})
    nested = block("idempotent", "db", block("idempotent", "db", effect("a")))
    api = service(plain, plain, nested, block("idempotent", "db", effect("b")))
    (run,) = runs_of({"stores": {"db": SINGLE}, "services": {"api": api}}, rate=10)
    users = run.scope("source", "users")
    assert [total.occurrences for total in effect_totals([run]).values()] == [users.cohort.offered] * 2
    assert users.latency.min_s >= 2


def test_a_new_version_changes_the_lifetime_of_keys_only_once_it_runs() -> None:
    old, new = (
        [block("idempotent", "db", effect("c"), ttl=ttl), {"io": "20ms"}, {"fail": "100%"}] for ttl in ("1ms", "1h")
    )
    rollout = {"v2": {"service": "api", "at": "5s", "change": {"steps": new}, "by": "recreate"}}
    tree = {"stores": {"db": SINGLE}, "services": {"api": service(*old)}, "rollouts": rollout}
    duplicates = mean_count(runs_of(tree, users={"retry": {"attempts": 2}}), "duplicated")
    assert duplicates == pytest.approx(500, abs=4 * math.sqrt(500))


def test_a_hedge_repeats_the_effect_of_each_slow_call() -> None:
    api = service(effect("charge"), {"io": "exponential(10ms)"})
    total = effect_totals(runs_of({"services": {"api": api}}, rate=2000, users={"hedge": {"after": "20ms"}}))["charge"]
    assert total.duplicates / total.requests == about_share(math.exp(-2), total.requests)


@pytest.mark.parametrize("broker", BROKERS)
def test_a_dual_write_loses_rate_times_gap_and_an_outbox_nothing(broker: str) -> None:
    crashes = {f"c{at}": {"crash": ["api-1", "api-2"], "at": f"{at}s", "for": "10ms"} for at in range(2, 42, 2)}
    dual = shipping(broker, has_outbox=False) | {"failures": crashes}
    dual["services"]["api"]["steps"][1] = {"io": "1s"}
    expected = len(crashes) * 30 * 1.0
    lost = mean_count(runs_of(dual, duration="42s", rate=30), "partial")
    assert lost == pytest.approx(expected, abs=4 * math.sqrt(expected))
    runs = runs_of(shipping(broker) | {"failures": crashes}, duration="42s", rate=30)
    assert mean_count(runs) == mean_count(runs, "pending") == 0 and effect_totals(runs)["ship"].occurrences > 1000


def relayed(**relay) -> dict:
    services = {
        "api": service(block("transaction", "db", {"outbox": "relay"})),
        "relay": service(block("relay", "db", effect("ship"), **relay)),
    }
    return {"stores": {"db": SINGLE}, "services": services}


@pytest.mark.parametrize("every_s", [0.2, 2.0])
def test_polling_adds_half_its_interval(every_s: float) -> None:
    runs = runs_of(relayed(every=f"{every_s}s") | {"effects": {"within": f"{0.75 * every_s}s"}}, duration="100s")
    requests = mean_count(runs, "requests")
    assert mean_count(runs, "consistent_mean_s") == pytest.approx(every_s / 2, rel=4 / math.sqrt(3 * requests))
    assert mean_count(runs, "late") / requests == about_share(0.25, requests)


def test_a_crashed_relay_repeats_the_rows_since_its_checkpoint() -> None:
    crash = {"failures": {"x": {"crash": "relay-1", "at": "7s", "for": "1s"}}}
    runs = runs_of(relayed(mode="tail", checkpoint="5s") | crash, rate=500)
    assert mean_count(runs, "duplicated") == pytest.approx(1000, abs=4 * math.sqrt(1000))


@pytest.mark.parametrize("relay", [{"mode": "tail"}, {"every": "100ms"}])
@pytest.mark.parametrize("crash_at, repeated", [("1s", 20), ("8s", 0)])
def test_an_idle_relay_saves_its_position_at_the_checkpoint(relay: dict, crash_at: str, repeated: int) -> None:
    tree = relayed(checkpoint="3s", **relay) | {"failures": {"x": {"crash": "relay-1", "at": crash_at, "for": "1s"}}}
    runs = runs_of(tree, users={"arrivals": {"every": {"period": "1d", "at": "0.2s", "requests": 20}}})
    assert effect_totals(runs)["ship"].occurrences == 20 + repeated


@pytest.mark.parametrize("k, f, attempts", [(2, 0.3, 1), (3, 0.1, 2), (6, 0.05, None)])
def test_a_saga_completes_or_compensates(k: int, f: float, attempts: int | None) -> None:
    names = [f"e{number}" for number in range(k)]
    stages = [
        {"steps": [{"fail": f"{100 * f:g}%"}, effect(name)], "compensate": [{"fail": "50%"}, {"undo": name}]}
        for name in names
    ]
    api = service({"saga": {"stages": stages} | ({"attempts": attempts} if attempts else {})})
    (run,) = runs_of({"services": {"api": api}, "effects": {"all_or_none": names}}, rate=2000)
    users, undone = run.scope("source", "users").cohort, 1 - 0.5 ** (attempts or math.inf)
    assert users.good / users.offered == about_share((1 - f) ** k, users.offered)
    partial = sum((1 - f) ** done * f * (1 - undone**done) for done in range(k))
    assert mean_count([run], "partial") / users.offered == about_share(partial, users.offered)
    assert not mean_count([run], "pending")


@pytest.mark.parametrize("kind, settings", [("transaction", {}), ("lock", {"key": "rows", "rows": 1000})])
def test_a_rollback_removes_the_effects_of_its_own_service_only(kind: str, settings: dict) -> None:
    api = service(block(kind, "db", effect("order"), {"call": "mail"}, {"fail": "30%"}, **settings))
    (run,) = runs_of({"stores": {"db": SINGLE}, "services": {"api": api, "mail": service(effect("mail"))}}, rate=30)
    users, totals = run.scope("source", "users").cohort, effect_totals([run])
    assert totals["order"].occurrences == users.good < users.offered == totals["mail"].occurrences


@pytest.mark.parametrize("settings, released_s", [({}, 9.0), ({"log": "db"}, 3.0)])
def test_a_prepared_transaction_holds_its_lock_until_recovery(settings: dict, released_s: float) -> None:
    lock = block("lock", "db", effect("a"), key="rows")
    services = {"api": service(block("two_phase_commit", None, lock, {"io": "5s"}, stores=["db"], **settings))}
    traffic = {
        "users": {"to": "api", "arrivals": {"closed": {"users": 1, "think": "1ms"}}, "balance": "pick_first"},
        "others": {"to": "other", "arrivals": "poisson(8/s)"},
    }
    tree = {"stores": {"db": SINGLE}, "services": services | {"other": service(lock)}, "traffic": traffic}
    (run,) = runs_of(tree | {"failures": {"x": {"crash": "api-1", "at": "2.5s", "for": "6s"}}}, duration="2.6s")
    assert released_s - 1 < run.scope("source", "others").latency.max_s < released_s + 0.01
