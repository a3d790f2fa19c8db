"""The picture of a violation follows the offending keys until the check has read them, and leaves out other keys."""

import asyncio

import pytest

import sim
from sim.ui.report.events.data_selection import MOST_DATA_EVENTS
from sim.workloads import Violation, Workload
from tests.marks import slow_for
from tests.systems.data.buggy_applications import BUGS, scenario
from tests.systems.data.programs import STORE_ENDPOINTS
from tests.ui.report.shown_events import select_events

CAUSES = {
    "stale fill": ["get('prices', 7)", "prices[7] = {'cents': 2}", "delete('price:7')", "set('price:7', 1)"],
    "expired key": ["add('lock', 'app-1', exptime=2)", "paused", "'lock' expires", "'lock' = 'app-2'"],
    "expired session": ["acquire=Session(id='app-1#1')", "paused", "session app-1#1 expires", "'lock' = 'app-2'"],
    "expired lease": ["paused", "lease app-1#1 expires", "is removed", "watch event", "{'sum': 2}", "= {'sum': 1}"],
    "eviction": ["set('last-id'", "'last-id' is evicted", "get('last-id')", "returns None"],
    "restart": ["'last-id' = ", "after its restart, has no 'last-id'", "returns 1"],
    "redis failover": ["returns 2", "promoted", "lacks the latest write: has 'last-id'", "returns 2"],
    "postgres failover": ["= {'id': 2}", "elected", "lacks the latest write: has ids['last'] = {'id': 1}"],
    "job table": ["jobs[7] = {}", "returns {7: {}}", "returns {7: {}}", "jobs[7] is removed"],
    "watch gap": ["get_prefix('/routes/')", "put('/routes/7', 1)", "starts at revision 3", "read(7)"],
    "late watch": ["yields WatchEvent(type='put', key='/routes/7', value='1'", "watch event: put '/routes/7' = '2'"],
    "early ack": ["delivers jobs({'job': 7}", "ack() returns None", "worker-1", "scan('done')"],
    "early commit": ["delivers jobs({'job': 7}", "offset 1 of partition 0 has been committed", "worker-1"],
    "visibility timeout": ["attempt=1", "worker-1 has not finished it", "= {'job': 7}", "= {'job': 7}"],
    "write skew": ["lambda row: row['on_call']", "scan(", "commit()", "commit()", "the check finds doctors['bob']"],
}


def shown_texts(system):
    return [event.text for event in select_events(sim.run(sim.load(system), workers=1).events())]


def assert_in_order(parts, texts):
    remaining = iter(texts)
    for part in parts:
        assert any(part in text for text in remaining), f"no {part} in its place in {texts}"


@pytest.mark.parametrize("name", slow_for(BUGS, ["eviction", "redis failover", "postgres failover", "job table"]))
def test_a_picture_has_the_cause_and_no_other_keys(name):
    texts = shown_texts(BUGS[name])
    assert_in_order(CAUSES[name], texts)
    assert not [text for text in texts if "noise" in text or ("88" in text and not text.startswith("returns"))]


def test_polling_is_summarized():
    labels = [
        " ".join(one.get_text().split())
        for one in sim.run(sim.load(BUGS["expired key"]), workers=1).events().plot().axes[0].texts
    ]
    assert labels.count("returns False") == 2 and any("with this result]" in label for label in labels)


@pytest.mark.parametrize("names_operation", [True, False])
@pytest.mark.parametrize("kind", STORE_ENDPOINTS)
def test_a_picture_goes_on_until_the_check_reads_the_store(kind, names_operation):
    write, table = STORE_ENDPOINTS[kind][0], "key_value" if kind in ("postgres", "cassandra") else None

    class Orders(sim.Process):
        async def on_start(self):
            self.every(0.1, self.call, "db", write, "noise:7", "on")

        async def place(self, order):
            self.after(3, self.call, "db", write, f"charge:{order}", "paid")
            return "cancelled" if order == 7 else "placed"

    class Buyers(Workload):
        def mix(self):
            return {"place": 1}

        def check_refunded(self, history):
            for one in history:
                if one.result == "cancelled" and f"charge:{one.args[0]}" in self.stored("db", table):
                    yield Violation(f"order {one.args[0]} is charged", [one] if names_operation else [])

    texts = shown_texts(scenario(Orders, Buyers(script="1s c1 place(7); 1.1s c2 place(88)"), {"db": kind}))
    assert_in_order(["place(7)", "returns 'cancelled'", f"{write}('charge:7', 'paid')", "the check finds"], texts)
    assert "paid" in texts[-1] and not [text for text in texts if "88" in text or "noise" in text]


def test_a_busy_key_keeps_the_last_commands_and_says_that_others_are_missing():
    class Busy(sim.Process):
        async def count(self):
            for number in range(200):
                await self.memcached("cache").set("total", number)
                await asyncio.sleep(0.01)

    class Bounded(Workload):
        def mix(self):
            return {"count": 1}

        def invariant_bounded(self, processes):
            assert self.stored("cache").get("total") != "199"

    log = sim.run(sim.load(scenario(Busy, Bounded(script="1s c1 count()"))), workers=1).events()
    texts = [event.text for event in select_events(log)]
    assert "set('total', 199)" in texts and len(texts) < 1.1 * MOST_DATA_EVENTS
    assert "for lack of room" in " ".join(log.plot().figure.get_supxlabel().split())


class Payments(Workload):
    def mix(self):
        return {"pay": 1}

    def check_paid_once(self, history):
        if int(self.stored("ids").get("balance", 0)) > 5:
            yield Violation("paid twice", history[-1:])


def test_a_counter_that_the_check_looks_up_is_shown_but_statistics_are_not():
    class Payer(sim.Process):
        async def pay(self, payment):
            await self.redis("ids").incr("noise")
            if not await self.redis("ids").get(f"seen:{payment}"):
                await self.redis("ids").incrby("balance", 5)
                await self.redis("ids").set(f"seen:{payment}", 1)

    texts = shown_texts(scenario(Payer, Payments(script="1s c1 pay(7); 1s c2 pay(7)"), {"ids": "redis"}))
    assert_in_order(["get('seen:7')", "get('seen:7')", "'balance', 5)", "'balance', 5)", "finds 'balance'"], texts)
    assert not [text for text in texts if "noise" in text]


@pytest.mark.slow
def test_idle_transactions_are_summarized_and_the_calls_of_a_worker_are_shown():
    texts = shown_texts(BUGS["job table"])
    assert texts.count("deliver(7)") == 2 and len(texts) < MOST_DATA_EVENTS


def test_a_command_that_a_call_policy_repeats_is_marked():
    class Payer(sim.Process):
        async def pay(self, payment):
            await self.redis("ids").incrby("balance", 5)

    slow_replies = {"at": "0.9s", "latency": "1s", "from": {"service": "ids"}, "to": {"service": "app"}, "for": "0.15s"}
    app = {"process": Payer, "calls": {"ids": {"timeout": "100ms", "retry": {"attempts": 2}}}}
    system = scenario(Payer, Payments(script="1s c1 pay(7)"), {"ids": "redis"}, slow_replies, app=app)
    labels = [one.get_text() for one in sim.run(sim.load(system), workers=1).events().plot().axes[0].texts]
    assert sum("a retry" in label for label in labels) == 1


@pytest.mark.slow
def test_a_check_of_expiries_shows_what_it_has_read():
    class Limiter(sim.Process):
        async def pay(self, payment):
            await self.redis("ids").incr("hits")

    class Expiring(Payments):
        def check_expires(self, history):
            if self.stored("ids", ttl=True).get("hits", 0) is None:
                yield Violation("it stays forever", history[-1:])

    texts = shown_texts(scenario(Limiter, Expiring(script="1s c1 pay(7)"), {"ids": "redis"}))
    assert texts[-1] == "the check finds 'hits' = '1', which never expires"
