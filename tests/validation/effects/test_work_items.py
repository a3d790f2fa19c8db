"""Sagas, keys and effects belong to their own item of a request, however the request splits, and across retries."""

import itertools
from contextlib import suppress

import pytest

import sim
from sim.engine import simulate
from sim.engine.effects.code_calls import AMBIGUOUS_CALL, CallNumbers
from sim.engine.observed.effects import TIMELINE, effect_totals, mean_count
from tests.validation.effects.designs import BROKERS, SINGLE, block, effect, runs_of, service

REQUESTS = 10


def loop(times, *steps) -> dict:
    return {"repeat": {"times": times, "steps": list(steps)}}


def saga(*steps, undo=None, **settings) -> dict:
    stages = [{"steps": [step], "compensate": [undo or {"io": "1ms"}]} for step in steps]
    return {"saga": {"stages": stages} | settings}


def splits(name: str, callee: str) -> dict[str, tuple[dict, dict]]:
    """Return the services and stores of each design in which the service `name` causes two calls to `callee`."""
    call, helper, other, store = {"call": callee}, f"{name}-a", f"{name}-b", f"{name}-store"
    publish, consumer = {"publish": f"{store}.jobs"}, service(call, consume={f"{store}.jobs": {}})
    workers = {"channels": {"jobs": {"buffer": 100}}, "workers": {"pool": {"range": "jobs", "steps": [call]}}}
    plain = {
        "sequence": {name: service(call, call)},
        "repeat": {name: service(loop(2, call))},
        "parallel": {name: service({"parallel": [call, call]})},
        "times": {name: service({"parallel": {"times": 2, "of": [call]}})},
        "stages": {name: service(saga(call, call))},
        "diamond": {name: service({"call": helper}, {"call": other}), helper: service(call), other: service(call)},
        "scatter": {name: service({"scatter": helper}), helper: service(call, shards=2)},
        "broadcast": {name: service({"broadcast": helper}), helper: service(call)},
        "channel": {name: service(loop(2, {"send": "jobs"}), **workers)},
    }
    designs = {kind: (services, {}) for kind, services in plain.items()}
    for kind, broker in BROKERS.items():
        designs[kind] = {name: service(loop(2, publish)), helper: consumer}, {store: broker}
    designs["groups"] = {name: service(publish), helper: consumer, other: consumer}, {store: BROKERS["kafka"]}
    writer = service(block("transaction", store, {"outbox": helper}, {"outbox": helper}))
    designs["outbox"] = {name: writer, helper: service(block("relay", store, call))}, {store: SINGLE}
    return designs


SPLITS = list(splits("api", "orders"))
ORDERS = {
    "saga": saga({"call": "stock"}),
    "logged saga": saga({"call": "stock"}, log="db"),
    "key": block("idempotent", "db", {"call": "stock"}),
}


def run_orders(services: dict, stores: dict, order: str, users: dict | None = None):
    services = services | {"orders": service(ORDERS[order]), "stock": service(effect("reserve"), {"io": "2ms"})}
    tree = {"services": services, "stores": stores | {"db": SINGLE}, "effects": {"exactly_once": "reserve"}}
    tree["traffic"] = {"users": {"to": "api", "arrivals": f"constant({REQUESTS}/s)"} | (users or {})}
    tree["run"] = {"duration": "1s", "warmup": "0s", "drain": "5min"}
    return simulate(sim.load(tree).resolve("baseline"), 0)


def assert_each_item_is_done_once(run, items: int) -> None:
    assert run.scope("source", "users").cohort.outcomes["ok"] == REQUESTS
    assert run.scope("service", "stock").cohort.offered == items * REQUESTS
    assert effect_totals([run])["reserve"].occurrences == items * REQUESTS
    assert mean_count([run]) == 0


@pytest.mark.slow
@pytest.mark.parametrize("outer", SPLITS)
def test_a_log_or_a_key_changes_no_count_of_completed_work(outer: str) -> None:
    for inner, order in itertools.product(SPLITS, ORDERS):
        services, stores = splits("api", "middle")[outer]
        inner_services, inner_stores = splits("middle", "orders")[inner]
        assert_each_item_is_done_once(run_orders(services | inner_services, stores | inner_stores, order), 4)


@pytest.mark.parametrize("split", SPLITS)
def test_a_retry_works_for_the_same_items(split: str) -> None:
    services, stores = splits("middle", "orders")[split]
    services |= {"api": service({"call": "middle"}, {"io": "2s"}, {"fail": "50%"})}
    users = {"retry": {"attempts": 30}}
    for order in ("logged saga", "key"):
        assert_each_item_is_done_once(run_orders(services, stores, order, users), 2)
    unguarded = run_orders(services, stores, "saga", users)
    retries = unguarded.scope("service", "api").cohort.offered - REQUESTS
    assert effect_totals([unguarded])["reserve"].duplicates == 2 * retries > 0
    assert "records reserve for item 2" in unguarded.logged(TIMELINE)[0].detail


def test_a_retry_keeps_a_random_number_of_items() -> None:
    counts = []
    for failing in ("0%", "50%"):
        api = service(loop("1..9", {"call": "orders"}), {"fail": failing})
        run = run_orders({"api": api}, {}, "key", {"retry": {"attempts": 30}})
        counts.append(run.scope("service", "stock").cohort.offered)
    assert counts[0] == counts[1] > REQUESTS


def test_the_branches_of_a_race_are_duplicates() -> None:
    api = service({"parallel": {"need": 1, "times": 2, "of": [{"call": "orders"}]}})
    assert effect_totals([run_orders({"api": api}, {}, "saga")])["reserve"].duplicates == REQUESTS


class OrdersThreeItems(sim.Process):
    async def main(self):
        for _ in range(3):
            while True:
                try:
                    await self.call("middle")
                    break
                except sim.CallError:
                    continue


def order_three_items(request):
    for _ in range(3):
        while (yield request.call("middle")) != "ok":
            continue


@pytest.mark.parametrize(
    "api",
    [{"process": OrdersThreeItems}, {"endpoints": {"main": {"behaviour": order_three_items, "calls": ["middle"]}}}],
    ids=["process", "generator"],
)
def test_code_starts_a_new_item_unless_it_retries(api: dict) -> None:
    run = run_orders({"api": api, "middle": service({"call": "orders"}, {"fail": "50%"})}, {}, "logged saga")
    assert run.scope("service", "orders").cohort.offered > 3 * REQUESTS
    assert_each_item_is_done_once(run, 3)


def test_a_call_of_code_with_the_same_arguments_is_a_duplicate() -> None:
    numbers = CallNumbers()
    assert [numbers.begin(0, arguments) for arguments in ("a", "b", "a", None, None)] == [1, 2, 1, 3, 4]


class SkipsFailedItems(sim.Process):
    async def main(self):
        for product in range(3):
            with suppress(sim.CallError):
                await self.call("middle", "main", product)


def test_a_call_with_new_arguments_is_a_new_item_also_after_a_failure() -> None:
    services = {"api": {"process": SkipsFailedItems}, "middle": service({"call": "orders"}, {"fail": "50%"})}
    run = run_orders(services, {}, "logged saga")
    assert_each_item_is_done_once(run, 3)
    assert [line.subject for line in run.journal].count(AMBIGUOUS_CALL[0]) == 1


def run_checkout(*steps: dict, rules: dict):
    services = {"api": service(*steps), "pay": service({"fail": "30%"}, effect("charge"))}
    (run,) = runs_of({"services": services, "effects": rules}, duration="2s")
    return run, run.scope("service", "pay").cohort.outcomes


def test_each_item_can_lose_its_effect() -> None:
    rules = {"at_least_once": "charge", "all_or_none": ["order", "charge"]}
    run, payments = run_checkout(effect("order"), loop(3, {"call": "pay", "optional": True}), rules=rules)
    assert effect_totals([run])["charge"].lost == payments["error"] > 0
    assert mean_count([run], "partial") == mean_count([run]) < payments["error"]


def test_an_item_must_have_an_effect_only_if_every_choice_leads_to_it() -> None:
    pay = {"call": "pay", "optional": True}
    for other_branch, is_required in ((pay, True), ({"io": "1ms"}, False)):
        choice = {"choose": [{"weight": 1, "steps": [step]} for step in (pay, other_branch)]}
        run, payments = run_checkout(effect("charge"), loop(2, choice), rules={"at_least_once": "charge"})
        assert effect_totals([run])["charge"].lost == (payments["error"] if is_required else 0)


@pytest.mark.parametrize("has_barrier", [False, True])
def test_an_undo_reverses_its_own_item_and_those_within_it(has_barrier: bool) -> None:
    undo, rules = {"undo": "reserve", "barrier": has_barrier}, {"all_or_none": ["reserve", "charge"]}
    designs = {
        1: loop(3, saga(effect("reserve"), {"call": "pay"}, undo=undo)),
        3: saga(loop(3, effect("reserve")), {"call": "pay"}, undo=undo),
    }
    for reserved_per_payment, step in designs.items():
        run, payments = run_checkout(step, rules=rules)
        assert effect_totals([run])["reserve"].occurrences == reserved_per_payment * payments["ok"]
        assert payments["error"] > 0 and mean_count([run]) == 0


def test_a_message_is_not_held_to_the_effects_of_other_jobs() -> None:
    worker = {"endpoints": {name: [effect(name)] for name in ("mail", "ship")}}
    worker["consume"] = {"mq.jobs": {"endpoint": "mail"}}
    api = service({"publish": "mq.jobs"}, loop(2, {"publish": "mq.jobs", "endpoint": "ship"}))
    tree = {"services": {"api": api, "worker": worker}, "stores": {"mq": BROKERS["rabbitmq"]}}
    runs = runs_of(tree | {"effects": {"exactly_once": ["mail", "ship"]}}, duration="1s")
    totals = effect_totals(runs)
    assert totals["ship"].occurrences == 2 * totals["mail"].occurrences > 0
    assert mean_count(runs) == 0
