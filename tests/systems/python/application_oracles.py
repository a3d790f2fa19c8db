"""Small histories of the workloads for applications, and brute-force verdicts on them."""

from itertools import combinations, permutations, product
from math import inf
from random import Random

from sim.systems.workloads.labs import Membership, SellOut
from sim.workloads import Bank, Delivery, ListAppend, Mutex, Operation, Stock


def transactions(random):
    """Yield three transactions. Their reads are mostly prefixes of one order of the appends."""
    all_steps = [
        [
            random.choice([("append", key, 3 * t + n), ("read", key, None)])
            for n, key in enumerate(random.choices([0, 1], k=2))
        ]
        for t in range(3)
    ]
    orders = [
        [value for steps in random.sample(all_steps, 3) for kind, own, value in steps if (kind, own) == ("append", key)]
        for key in (0, 1)
    ]
    for steps in all_steps:
        reads = [
            orders[key][:: random.choice([-1] + 9 * [1])][: random.randrange(3)]
            for kind, key, _ in steps
            if kind == "read"
        ]
        yield "transact", (steps,), reads


def application_history(kind, seed):
    random, history = Random(seed), []
    calls = {
        Bank: lambda: [
            ("balances", (), [n := random.randint(-1, 5), 500 - n + (random.random() < 0.2)]) for _ in range(3)
        ],
        Stock: lambda: [("buy", (int(random.random() < 0.1),), random.random() < 0.9) for _ in range(155)],
        SellOut: lambda: [("buy", (0,), random.random() < 0.99) for _ in range(125)],
        Membership: lambda: [("servers", (), ["gone"])],
        Mutex: lambda: [("exclusive", (random.randrange(2),), sorted(random.sample(range(9), 2))) for _ in range(4)],
        Delivery: lambda: [("publish", (n,), None) for n in range(3)],
        ListAppend: lambda: transactions(random),
    }[kind]()
    for endpoint, args, result in calls:
        end = (start := random.uniform(0, 3)) + random.uniform(0, 3)
        history.append(one := Operation("a", endpoint, args, start, start, end, end, "ok", result))
        if random.random() < 0.2:
            one.status, one.end, one.result = random.choice(["failed", "unknown"]), inf, None
    for _ in range(2 * (kind is Delivery)):
        history.append(
            Operation("b", "delivered", (), 9, 9, 10, 10, "ok", random.choices(range(3), k=2), is_final=True)
        )
    for name in ("x", "y") if kind is Membership else ():
        members = random.choice([["x"], ["x", "y", "z"], ["x", "x", "y"], *3 * [["x", "y"], ["y", "x"]]])
        history.append(Operation(f"final@{name}", "servers", (), 9, 9, 10, 10, "ok", members, is_final=True))
    return sorted(history, key=lambda one: one.start)


def ok(history):
    return [one for one in history if one.status == "ok"]


def appended(order, key):
    return [value for one in order for kind, own, value in one.args[0] if (kind, own) == ("append", key)]


def explains(before, one, snapshots):
    """Return whether a transaction gets its results if each step sees so many of the commits before it."""
    results, own = iter(one.result or ()), {0: [], 1: []}
    for (kind, key, value), count in zip(one.args[0], snapshots, strict=True):
        seen = appended(before[:count], key)
        if kind == "append":
            own[key].append(value)
        if own[key] and seen != appended(before, key):  # a writer holds the newest version until it commits
            return False
        if kind == "read" and one.status == "ok" and next(results) != seen + own[key]:
            return False
    return True


def has_commit_order(history, snapshots, is_strict=False):
    possible = [one for one in history if one.status != "failed"]
    return any(
        all(any(explains(order[:at], one, seen) for seen in snapshots(at)) for at, one in enumerate(order))
        for size in range(4)
        for order in permutations(possible, size)
        if {*ok(history)} <= {*order} and not (is_strict and any(b.end < a.start for a, b in combinations(order, 2)))
    )


APPLICATION_ORACLES = {
    (Bank, "conserves_money"): lambda history: all(sum(one.result) == 500 for one in ok(history)),
    (Bank, "no_overdraft"): lambda history: all(n >= 0 for one in ok(history) for n in one.result),
    (Stock, "no_overselling"): lambda history: sum(one.result for one in ok(history) if one.args == (0,)) <= 100,
    (SellOut, "no_overselling"): lambda history: sum(one.result for one in ok(history)) <= 100,
    (SellOut, "no_underselling"): lambda history: all(
        sum(one.result is not False and one.start <= refusal.end for one in history) >= 100
        for refusal in ok(history)
        if not refusal.result
    ),
    (Membership, "accurate_members"): lambda history: all(
        one.result in (["x", "y"], ["y", "x"]) for one in history[1:]
    ),
    (Mutex, "mutual_exclusion"): lambda history: (
        not any(a.args == b.args and {*range(*a.result)} & {*range(*b.result)} for a, b in combinations(ok(history), 2))
    ),
    (Delivery, "no_lost_messages"): lambda history: all(
        one.args[0] in history[-1].result + history[-2].result for one in ok(history[:-2])
    ),
    (Delivery, "no_duplicate_messages"): lambda history: all(len({*one.result}) == 2 for one in history[-2:]),
    (ListAppend, "read_committed"): lambda history: has_commit_order(
        history, lambda at: product(range(at + 1), repeat=2)
    ),
    (ListAppend, "snapshot_isolation"): lambda history: has_commit_order(
        history, lambda at: [(n, n) for n in range(at + 1)]
    ),
    (ListAppend, "serializable"): lambda history: has_commit_order(history, lambda at: [(at, at)]),
    (ListAppend, "strict_serializable"): lambda history: has_commit_order(history, lambda at: [(at, at)], True),
}
