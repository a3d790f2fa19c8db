"""In-process caches of callers: retention, eviction and request coalescing."""

from collections import OrderedDict
from collections.abc import Callable, Sequence
from dataclasses import replace
from inspect import signature
from types import SimpleNamespace
from typing import Any

import numpy as np
import pytest

from sim.answer.findings.trends import deadlock_sentence
from sim.core.traffic import Trace
from sim.engine import Run, Simulation
from sim.kernel.rpc.caches import link_entry, unlink_entry
from sim.model.filters.eviction import EVICTIONS
from sim.scenario import load_text
from sim.scenario.analysis import explain
from tests.marks import slow_except
from tests.validation.reference.kernel_mutants import Mutant, planted

SCENARIO = """
scenario: s
run: {duration: 9000s, warmup: WARMUP, drain: 10s, replications: 1, window: 1000s}
services:
  web: {steps: [{call: db}], calls: {db: {cache: {local: CACHE}}}}
  db: {steps: [{io: IO}, {fail: FAIL}]}
traffic:
  user: {to: web, arrivals: ARRIVALS, key: KEY}
"""


def run(cache: str, arrivals: str | Trace = "constant(1/s)", more: str = "", **given: str) -> Run:
    """`arrivals`: a trace too."""
    text = SCENARIO.replace("CACHE", cache) + more
    text = text.replace("ARRIVALS", arrivals if isinstance(arrivals, str) else "constant(1/s)")
    for name, usual in {"warmup": "0s", "io": "1us", "fail": "0%", "key": "uniform(1)"}.items():
        text = text.replace(name.upper(), given.get(name, usual))
    model = load_text(text, "s.yaml").resolve("baseline")
    if isinstance(arrivals, Trace):
        keys = model.sources[0].keys if arrivals.keys is None else None
        first = replace(model.sources[0], arrivals=arrivals, keys=keys)
        model = replace(model, sources=(first, *model.sources[1:]))
    return Simulation(model).run()


def sent(ran: Run) -> int:
    """Calls that no cache answered."""
    return ran.scope("service", "db").total.offered


# What goes when a cache is full ---------------------------------------------------------------------------------------


def lru(keys: Sequence[int], sizes: Sequence[int], room: int) -> int:
    """Misses, by the obvious twin."""
    kept: OrderedDict[int, int] = OrderedDict()
    misses = 0
    for key, size in zip(keys, sizes, strict=True):
        if key in kept:
            kept.move_to_end(key)
            continue
        misses += 1
        if size <= room:
            kept[key] = size
        while sum(kept.values()) > room:
            kept.popitem(last=False)
    return misses


def fifo(keys: Sequence[int], sizes: Sequence[int], room: int) -> int:
    """Misses, by the obvious twin."""
    kept: dict[int, int] = {}
    misses = 0
    for key, size in zip(keys, sizes, strict=True):
        if key in kept:
            continue
        misses += 1
        if size <= room:
            kept[key] = size
        while sum(kept.values()) > room:
            del kept[next(iter(kept))]
    return misses


def sieve(keys: Sequence[int], sizes: Sequence[int], room: int) -> int:
    """Misses, by the obvious twin: a list from old to new."""
    kept: list[int] = []
    size_of, visited = dict(zip(keys, sizes, strict=True)), set[int]()
    misses = hand = 0
    for key in keys:
        if key in kept:
            visited.add(key)
            continue
        misses += 1
        while size_of[key] <= room and sum(size_of[kept_key] for kept_key in kept) + size_of[key] > room:
            while kept[hand] in visited:
                visited.remove(kept[hand])
                hand = (hand + 1) % len(kept)
            kept.pop(hand)
            hand = hand if hand < len(kept) else 0
        if size_of[key] <= room:
            kept.append(key)
    return misses


TWINS: dict[str, Callable[[Sequence[int], Sequence[int], int], int]] = {"lru": lru, "fifo": fifo, "sieve": sieve}


@pytest.mark.parametrize("policy", TWINS)
def test_misses_match_a_naive_reference_cache(policy: str) -> None:
    """Through a whole run, with answers of different sizes, and some too large for the cache."""
    rng = np.random.default_rng(7)
    keys = rng.zipf(1.2, 9000) % 700
    sizes = (keys * 37 % 50 + 1) * (1 + 9 * (keys % 101 == 3))
    trace = Trace(np.arange(9000.0), keys=keys.astype(np.uint64), sizes_bytes=sizes.astype(np.float64))
    ran = run(f"{{memory: 400B, evict: {policy}}}", trace)
    assert sent(ran) == TWINS[policy](keys.tolist(), sizes.tolist(), 400)


class Row(SimpleNamespace):
    """Stands for a record of a table."""

    def __getitem__(self, field: str) -> int:
        return int(getattr(self, field))

    def __setitem__(self, field: str, value: int) -> None:
        setattr(self, field, value)


def misses(policy: str, keys: str, room: int) -> int:
    """Of the policy's own functions, without a hash table."""

    def ask(hook: Any, **given: Any) -> Any:
        return hook(*(given[name] for name in signature(hook).parameters))

    kind, place, count = EVICTIONS[policy], dict[str, int](), 0
    cache = Row(newest=0, oldest=0, hand=0)
    entries = [Row(newer=0, older=0, visited=0) for _ in range(room + 1)]
    for key in keys:
        if key in place:
            if kind.on_hit is not None:
                ask(kind.on_hit, cache=cache, entries=entries, entry=place[key])
            continue
        count += 1
        entry = len(place) + 1
        if entry > room:
            entry = ask(kind.evict, cache=cache, entries=entries)
            unlink_entry(cache, entries, entry)
            del place[next(old for old, there in place.items() if there == entry)]
        entries[entry].visited = 0
        link_entry(cache, entries, entry)
        place[key] = entry
    return count


def check_by_hand() -> None:
    """Three places. A is hit, then D takes B's place and E takes C's. LRU gives A to F; SIEVE's hand has passed A and
    stands at D. So A hits once more with SIEVE alone. FIFO gives A to D, in spite of the hit."""
    assert misses("lru", "ABCADEFA", 3) == 7
    assert misses("sieve", "ABCADEFA", 3) == 6
    assert misses("lru", "ABCAD" + "A", 3) == misses("sieve", "ABCAD" + "A", 3) == 4
    assert misses("fifo", "ABCAD" + "A", 3) == 5


def test_the_rules_by_hand() -> None:
    check_by_hand()


@pytest.mark.parametrize(
    "function, right, wrong",
    [
        ("lru.Lru.on_hit", " link_entry(cache, entries, entry)", " pass"),
        ("lru.Lru.evict", "cache.oldest", "cache.newest"),
        ("fifo.Fifo.evict", "cache.oldest", "cache.newest"),
        ("sieve.Sieve.on_hit", "visited = 1", "visited = 0"),
        ("sieve.Sieve.evict", "cache.hand if cache.hand != 0 else cache.oldest", "cache.oldest"),
    ],
)
def test_a_mutant_is_caught(function: str, right: str, wrong: str) -> None:
    module, _, name = function.partition(".")
    with planted(Mutant(f"sim.model.filters.eviction.{module}", name, right, wrong)), pytest.raises(AssertionError):
        check_by_hand()


CHE = {
    (10_000, 0.8, 100): 0.15662,
    (10_000, 1.0, 1000): 0.67560,
    (10_000, 0.8, 1000): 0.43666,
    (10_000, 1.2, 100): 0.65634,
    (10_000, 1.2, 1000): 0.86143,
    (100_000, 1.0, 1000): 0.50617,
    (100_000, 1.0, 10_000): 0.73734,
    (100_000, 0.8, 1000): 0.20433,
    (100_000, 1.2, 1000): 0.79533,
    (1_000_000, 1.0, 1000): 0.40310,
    (1_000_000, 1.0, 10_000): 0.58514,
    (1_000_000, 1.0, 100_000): 0.77936,
    (1_000_000, 0.8, 1000): 0.10002,
    (1_000_000, 0.8, 10_000): 0.23191,
    (1_000_000, 0.8, 100_000): 0.48711,
    (1_000_000, 1.2, 1000): 0.75962,
    (1_000_000, 1.2, 10_000): 0.87536,
}
"""Hit ratio of LRU by keys, exponent and entries (Che's formula)."""
FIRST_IN = {(10_000, 0.8, 100): 0.13362, (10_000, 1.0, 1000): 0.63091}
"""The same of FIFO: the sum of p²T / (1 + pT), with T such that the sum of pT / (1 + pT) is the number of entries."""
BROWSER = """
scenario: s
run: {duration: 9000s, warmup: 2000s, drain: 10s, replications: 1, window: 1000s}
services: {db: {io: 1us}}
traffic:
  user: {to: db, arrivals: constant(RATE/s), key: {zipf: {keys: KEYS, exponent: EXPONENT}}, cache: {local: CACHE}}
"""


def hit_ratio(keys: int, exponent: float, entries: int, evict: str) -> float:
    """Of a client that keeps answers itself, such as a browser."""
    text = BROWSER.replace("KEYS", str(keys)).replace("EXPONENT", str(exponent))
    text = text.replace("CACHE", f"{{entries: {entries}, evict: {evict}}}")
    text = text.replace("RATE", "300" if keys > 10_000 else "60")
    calls = Simulation(load_text(text, "s.yaml").resolve("baseline")).run().scope("source", "user")
    return calls.cached["hits"] / calls.cohort.offered


@pytest.mark.parametrize("law", slow_except(CHE, list(CHE)[:5]))
def test_lru_has_the_hit_ratio_of_ches_formula(law: tuple[int, float, int]) -> None:
    assert hit_ratio(*law, "lru") == pytest.approx(CHE[law], abs=0.002)


@pytest.mark.parametrize("law", FIRST_IN)
def test_fifo_has_the_hit_ratio_of_its_formula(law: tuple[int, float, int]) -> None:
    assert hit_ratio(*law, "fifo") == pytest.approx(FIRST_IN[law], abs=0.002)


# How long, and for whom -----------------------------------------------------------------------------------------------


def test_an_entry_lives_for_its_ttl() -> None:
    """Renewed at a miss, by Poisson requests of rate λ for each key: hits are λT / (1 + λT)."""
    calls = run("{entries: 100, ttl: 2s}", "poisson(20/s)", key="uniform(20)").scope("call", "web.main → db.main")
    assert calls.cached["hits"] / calls.cohort.offered == pytest.approx(2.0 / 3.0, abs=0.005)


def test_callers_of_one_key_share_a_call() -> None:
    """Five at a time, 100 s apart: one call each time, which takes 10 s. All five end with it, also where it fails, and
    failures are not kept."""
    times_s = np.repeat(np.arange(3) * 100.0, 5) + np.tile(np.arange(5.0), 3)
    ran = run("{entries: 9}", Trace(times_s), io="10s")
    assert sent(ran) == 1
    assert ran.scope("call", "web.main → db.main").cached == {"hits": 10, "joined": 4}
    latency = ran.scope("source", "user").latency
    assert (latency.count, latency.max_s, latency.mean_s) == (15, 10.0, pytest.approx((10 + 9 + 8 + 7 + 6) / 15))
    ran = run("{entries: 9}", Trace(times_s), io="10s", fail="100%")
    assert sent(ran) == 3
    assert ran.scope("call", "web.main → db.main").total.outcomes["error"] == 15


def test_a_coalesced_caller_keeps_its_own_deadline() -> None:
    """A call takes 4.5 s from time 0 on. Others wait for it from 1, 2, 3 and 4 s on, and for 2 s at most."""
    hurried = "  hurried: {to: web, arrivals: constant(1/s), key: uniform(1), deadline: 2s}\n"
    ran = run("{entries: 9}", Trace(np.zeros(1)), more=hurried, io="4500ms")
    assert sent(ran) == 1
    assert ran.scope("source", "hurried").total.outcomes["timeout"] == 2
    assert ran.scope("call", "web.main → db.main").total.outcomes["timeout"] == 2


def test_a_crash_empties_the_cache() -> None:
    """Requests every second about one key; the process dies between two of them."""
    crash = "failures: {dies: {at: 100500ms, crash: web-1, for: 100ms}}\n"
    assert sent(run("{entries: 9}", more=crash)) == 2


def test_a_caller_past_its_deadline_does_not_wait() -> None:
    """Handlers of `late` go on after their callers have given up. What they ask for is under way for `calm`. They do
    without it, and take 100 ms and 10 ms."""
    text = """
    scenario: s
    run: {duration: 2s, warmup: 0s, replications: 1}
    services:
      api: {steps: [{io: 100ms}, {call: db, optional: true, cache: {local: {entries: 5, ttl: 1ms}}}, {io: 10ms}]}
      db: {io: 50ms}
    traffic:
      calm: {to: api, key: uniform(1), arrivals: constant(10/s)}
      late: {to: api, key: uniform(1), deadline: 60ms, arrivals: constant(35/s)}
    """
    ran = Simulation(load_text(text, "s.yaml").resolve("baseline")).run()
    assert ran.scope("call", "api.main → db.main").total.outcomes["timeout"] > 60
    assert ran.scope("endpoint", "api.main").latency.min_s == pytest.approx(0.11)


@pytest.mark.parametrize("timeout, is_deadlock", [("none", True), ("100ms", False)])
def test_a_call_that_comes_back_waits_for_itself(timeout: str, is_deadlock: bool) -> None:
    """As with Go's `singleflight`: `a` asks `b`, which asks `a` again about the same key."""
    text = f"""
    scenario: s
    run: {{duration: 10s, warmup: 0s, drain: 1s, replications: 1}}
    services:
      a: {{steps: [{{choose: [{{weight: 50%, steps: [{{call: b}}]}}, {{weight: 50%, steps: []}}]}}]}}
      b: {{steps: [{{io: 5ms}}, {{call: a}}]}}
    defaults: {{calls: {{cache: {{local: {{entries: 5, ttl: 1ms}}}}, timeout: {timeout}}}}}
    traffic: {{users: {{to: a, key: uniform(9), arrivals: constant(10/s)}}}}
    """
    model = load_text(text, "s.yaml").resolve("baseline")
    ran = Simulation(model).run()
    assert (ran.scope("source", "users").cohort.unfinished > 0) == is_deadlock
    assert ("a.main → b.main" in deadlock_sentence(ran)) == is_deadlock
    assert sum("Only a timeout ends that" in sentence for sentence in explain(model).verdict) == 2


@pytest.mark.parametrize("reply", [True, False])
def test_a_deadlock_is_followed_through_a_channel_if_the_sender_waits(reply: bool) -> None:
    text = f"""
    run: {{duration: 10s, warmup: 0s, drain: 1s, replications: 1}}
    services:
      a: {{steps: [{{choose: [{{weight: 50%, steps: [{{call: b}}]}}, {{weight: 50%, steps: []}}]}}]}}
      b:
        channels: {{work: {{}}}}
        workers: {{callers: {{count: 20, range: work, steps: [{{io: 5ms}}, {{call: a}}]}}}}
        steps: [{{send: work, reply: {str(reply).lower()}}}]
    defaults: {{calls: {{cache: {{local: {{entries: 5, ttl: 1ms}}}}, timeout: none}}}}
    traffic: {{users: {{to: a, key: uniform(9), arrivals: constant(10/s)}}}}
    """
    ran = Simulation(load_text(text, "s.yaml").resolve("baseline")).run()
    assert (ran.scope("source", "users").cohort.unfinished > 0) == reply
    assert ("a.main → b.main" in deadlock_sentence(ran)) == reply
