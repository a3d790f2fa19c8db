"""Every check of a built-in workload agrees with brute force on small histories, and needs linear memory."""

import pickle
import tracemalloc
from dataclasses import replace
from functools import cache
from itertools import combinations, permutations, product
from math import inf
from random import Random

import pytest

from benchmarks.linearizability import valid_history
from sim.systems.workloads.base import WORKLOADS
from sim.workloads import Broadcast, Counter, KeyValue, Operation, UniqueIds
from tests.systems.python.application_oracles import APPLICATION_ORACLES, application_history
from tests.systems.python.test_histories import has_order


def operation(endpoint, args, start, end, result=None, session="a", **more):
    return Operation(session, endpoint, args, start, start, end, end, "ok", result, **more)


@cache
def small_history(workload, seed):
    """Return three updates, some without success, and reads with arbitrary results. The last two reads are final."""
    random, scale = Random(seed), (1, 1, 10**9)[seed % 3]
    amounts = [random.randint(-3, 5) * scale + random.randrange(2) for _ in range(3)]
    update, result = {
        KeyValue: (
            lambda n: ("cas", (0, n - 1 or None, n)) if random.random() < 0.2 else ("write", (0, n)),
            lambda: random.choice([None, *[1, 2, 3] * 5]),
        ),
        Broadcast: (lambda n: ("broadcast", (n,)), lambda: random.sample([1, 2, 3], random.randint(1, 3))),
        Counter: (
            lambda n: ("add", (amounts[n - 1],)),
            lambda: sum(amount for amount in amounts if random.random() < 0.8) + (random.random() < 0.2),
        ),
        UniqueIds: (lambda n: ("generate", ()), lambda: random.randrange(4)),
    }[workload]
    history = []
    for number in range(1, 8):
        start = random.uniform(0, 3 if number < 4 else 9)
        endpoint, args = update(number) if number < 4 else ("read", (0,))
        value = result() if endpoint in ("read", "generate") else True
        one = operation(endpoint, args, start, start + random.uniform(0, 3), value, random.choice("aaaab"))
        if random.random() < 0.2:
            one.status, one.end, one.result = random.choice(["failed", "unknown", "unknown"]), inf, None
        history.append(one)
    history += [operation("read", (0,), 20 + n, 22 + n, result(), f"final{n}", is_final=True) for n in range(2)]
    return sorted(history, key=lambda one: one.start)


def succeeded(history, *endpoints):
    return [one for one in history if one.status == "ok" and one.endpoint in endpoints]


def updates(history):
    return [one for one in history if one.endpoint != "read" and one.status != "failed"]


def value_read(one):
    return one.result if one.endpoint == "read" else one.args[1]


def was_written(history, value, read):
    return value is None or any(one.args[-1] == value and one.start < read.end for one in updates(history))


def write_orders(history):
    """Yield the position of each value in every order of the writes that respects real time."""
    for order in permutations(updates(history)):
        if not any(later.end < earlier.start for earlier, later in combinations(order, 2)):
            yield {None: -1} | {one.args[-1]: position for position, one in enumerate(order)}


def sessions_hold(history, of_writes):
    for session in "ab":
        own = [one for one in history if one.session == session]
        reads = [(one, value_read(one)) for one in succeeded(own, "read", "cas")]
        reads = [(one, value) for one, value in reads if was_written(history, value, one)]
        known = [(one, one.args[-1]) for one in succeeded(own, "write", "cas")] if of_writes else reads
        pairs = [(old, new) for (first, old), (then, new) in product(known, reads) if first.end < then.start]
        pairs += [one.args[1:] for one, _ in reads if one.endpoint == "cas"]
        if not any(all(rank[old] <= rank[new] for old, new in pairs) for rank in write_orders(history)):
            return False
    return True


def keeps_writes(history):
    finals = [one.result for one in history[-2:] if was_written(history, one.result, one)]
    written = [one.args[-1] for one in succeeded(history, "write", "cas")]
    orders = product(write_orders(history), finals)
    return not finals or any(all(rank[value] <= rank[final] for value in written) for rank, final in orders)


def sums_explain(history, required):
    subsets = [subset for size in range(4) for subset in combinations(updates(history), size)]
    sums = {sum(one.args[0] for one in subset) for subset in subsets if set(required) <= set(subset)}
    return all(one.result in sums for one in history[-2:])


ORACLES = APPLICATION_ORACLES | {
    (KeyValue, "linearizable"): lambda history: has_order({one for one in history if one.status != "failed"}),
    (KeyValue, "monotonic_reads"): lambda history: sessions_hold(history, of_writes=False),
    (KeyValue, "read_your_writes"): lambda history: sessions_hold(history, of_writes=True),
    (KeyValue, "convergent"): lambda history: history[-1].result == history[-2].result,
    (KeyValue, "no_lost_writes"): keeps_writes,
    (KeyValue, "no_phantom_values"): lambda history: all(
        was_written(history, value_read(one), one) for one in succeeded(history, "read", "cas")
    ),
    (Broadcast, "convergent"): lambda history: sorted(history[-1].result) == sorted(history[-2].result),
    (Broadcast, "no_lost_writes"): lambda history: all(
        one.args[0] in read.result for one in succeeded(history, "broadcast") for read in history[-2:]
    ),
    (Broadcast, "no_phantom_values"): lambda history: all(
        was_written(history, value, read) for read in succeeded(history, "read") for value in read.result
    ),
    (Counter, "convergent"): lambda history: history[-1].result == history[-2].result,
    (Counter, "no_lost_writes"): lambda history: (  # a phantom sum leaves open whether something was also lost
        sums_explain(history, succeeded(history, "add")) if sums_explain(history, ()) else None
    ),
    (Counter, "no_phantom_values"): lambda history: sums_explain(history, ()),
    (UniqueIds, "unique"): lambda history: all(
        one.result != other.result for one, other in combinations(succeeded(history, "generate"), 2)
    ),
}


def violations(workload, name, history):
    return [one for one in getattr(workload, f"check_{name}")(history) if not one.is_undecided]


def test_every_check_has_an_oracle():
    built_in = [kind for kind in WORKLOADS.values() if "_builtin_name" in vars(kind.definition)]
    assert {(kind.definition, name) for kind in built_in for name in kind.guarantees} == set(ORACLES)


@pytest.mark.parametrize("count", [200, pytest.param(3000, marks=pytest.mark.slow)])
@pytest.mark.parametrize("kind, name", ORACLES)
def test_a_check_agrees_with_brute_force(kind, name, count):
    verdicts, workload = [], kind()
    for seed in range(count):
        history = (application_history if (kind, name) in APPLICATION_ORACLES else small_history)(kind, seed)
        if (holds := ORACLES[kind, name](history)) is not None:
            assert (not violations(workload, name, history)) == holds, (seed, list(map(str, history)))
            verdicts.append(holds)
    assert len(verdicts) > count / 2 and set(verdicts) == {True, False}


def test_reads_must_not_alternate_between_concurrent_writes():
    history = [operation("write", (0, 1), 0, 2), operation("write", (0, 2), 1, 3, session="b")]
    history += [operation("read", (0,), 4 + 2 * n, 5 + 2 * n, value, "c") for n, value in enumerate([1, 2, 1])]
    (found,) = violations(KeyValue(), "monotonic_reads", history)
    assert found.text.endswith("c saw: read(0) → 1, then read(0) → 2, then read(0) → 1")
    assert not violations(KeyValue(), "monotonic_reads", history[:-1])


def alternating(endpoint, result):
    def history(length):
        for n in range(0, length, 2):
            yield operation(endpoint, (n // 2 if endpoint == "broadcast" else 1,), 2 * n, 2 * n + 1, n)
            yield operation("read", (), 2 * n + 2, 2 * n + 3, result(n // 2 + 1), is_final=n == length - 2)

    return history


@pytest.mark.slow
@pytest.mark.parametrize(
    "kind, operations",
    [
        (KeyValue, lambda length: valid_history(length, ["read", "write", "cas"], 0.05)),
        (Broadcast, alternating("broadcast", range)),
        (Broadcast, alternating("broadcast", lambda count: range(count)[::-1])),
        (Broadcast, alternating("broadcast", lambda count: range(0, count, 2))),
        (Counter, alternating("add", lambda count: count - 1)),
        (UniqueIds, alternating("generate", int)),
    ],
)
def test_memory_is_linear_in_the_history(kind, operations):
    def peak_bytes(length):
        workload, history = kind(), []
        tracemalloc.start()
        try:
            for one in operations(length):
                workload.on_response(one)
                history.append(one)
            for name in kind._methods("check_"):
                violations(workload, name, history)
            return tracemalloc.get_traced_memory()[1]
        finally:
            tracemalloc.stop()

    assert peak_bytes(3200) < 8 * peak_bytes(800)  # midway between linear (4) and quadratic (16)


@pytest.mark.parametrize("length", [0, 32, 33, 1024, 1025])
def test_a_read_of_a_broadcast_is_still_its_list(length):
    values = Random(length).choices(range(500), k=length)
    Broadcast().on_response(read := operation("read", (), 0, 1, tuple(values)))
    assert read.result == replace(read).result == pickle.loads(pickle.dumps(read)).result == values
