"""Each incremental check of an invariant agrees with its definition over all pairs of events, in linear memory.

The check of locks has its oracle in `test_linearizability.py`.
"""

import tracemalloc
from itertools import combinations, product
from random import Random

import pytest

from sim.model.checks.by_name import CHECKS
from sim.model.checks.events import (
    GuardedWrite,
    InstanceRegistered,
    LogEntry,
    MembershipState,
    MemberState,
    PublishedView,
)
from tests.model.checks.histories import locks


def guarded_writes(random, length):
    for time in range(length):
        token, holder = time + random.randrange(4), random.choice("aaab")
        yield GuardedWrite(time, random.choice("gh"), holder, token, random.random() < 0.7)


def is_fenced(events):
    return not any(
        (old.token == new.token and old.holder != new.holder)
        or (old.accepted and new.accepted and new.token < old.token)
        for old, new in combinations(events, 2)
        if old.group == new.group
    )


def views(random, length):
    for time in range(length):
        service = random.choice("ssst")
        yield InstanceRegistered(time, service, random.choice("ab"))
        if random.random() < 0.4:
            yield PublishedView(time, "client", service, random.choices("ab", k=random.randrange(3)))


def are_registered(events):
    return all(
        view.members.count(member) == 1 and any(one[1:] == (view.service, member) for one in events[:at])
        for at, view in enumerate(events)
        for member in getattr(view, "members", ())
    )


RANKS = {"alive": 0, "suspect": 1, "dead": 2, "left": 2}


def beliefs(random, length):
    for time in range(length):
        state = random.choice([*RANKS, "forgotten"])
        yield MembershipState(time, "g", random.choice("abc"), "a", state, int(random.random() < time / length))


def beliefs_advance(events):
    for at, new in enumerate(events):
        if new.incarnation > max([0, *(one.incarnation for one in events[: at + 1] if one.observer == one.member)]):
            return False
        for old in (one for one in reversed(events[: at + 1]) if one.observer == new.observer):
            if old.state == "forgotten":
                break
            if (new.incarnation, RANKS[new.state]) < (old.incarnation, RANKS[old.state]):
                return False
    return True


def raft_steps(random, length):
    """Yield the steps of members that lead, append and commit without asking each other."""
    states = dict.fromkeys("ab", (1, 0, 0))
    for time in range(length):
        term, last, commit = states[name := random.choice("ab")]
        term += random.random() < 0.3
        appended = []
        if random.random() < 0.7:
            last += not last or random.random() < 0.8
            appended = [LogEntry(term, last, random.random() < 0.05)]
        commit = random.randint(commit, last)
        states[name] = term, last, commit
        yield MemberState(time, "g", name, random.choice(["leader", "follower", "follower"]), term, commit, appended)


def is_safe(events):
    """Figure 3 of the Raft paper, on a full copy of the log after every step."""
    latest, states, committed, elected = {}, [], {}, {}
    for event in events:
        before, old = latest.get(event.member, (event._replace(role="", commit_index=0), []))
        log = [*old[: event.appended[0].index - 1], *event.appended] if event.appended else old
        stays_leader = before.role == event.role == "leader" and before.term == event.term
        if stays_leader and log != [*old, *event.appended]:
            return False
        latest[event.member] = event, log
        states.append((event, log))
        committed = dict.fromkeys(log[: event.commit_index], event.term) | committed
        if event.role == "leader" and elected.setdefault(event.term, (event.member, log))[0] != event.member:
            return False
    for (_, log), (_, other) in combinations(states, 2):
        if any(a.term == b.term and log[: a.index] != other[: a.index] for a, b in zip(log, other, strict=False)):
            return False
    return len({entry.index for entry in committed}) == len(committed) and all(
        entry in elected[term][1] for entry, term in product(committed, elected) if committed[entry] < term
    )


ORACLES = {
    "fencing": (guarded_writes, is_fenced),
    "views": (views, are_registered),
    "swim": (beliefs, beliefs_advance),
    "raft": (raft_steps, is_safe),
}


def violations(name, events):
    check = CHECKS[name]()
    for event in events:
        check.observe(event)
    return check.violations()


@pytest.mark.parametrize("name", sorted(set(CHECKS) - {"linearizable"}))
def test_a_check_agrees_with_its_definition(name):
    (generate, oracle), valid = ORACLES[name], 0
    for seed in range(1000):
        events = list(generate(Random(seed), 6))
        valid += (holds := oracle(events))
        assert (not violations(name, events)) == holds, (seed, events)
    assert 50 < valid < 950


@pytest.mark.parametrize("name", CHECKS)
def test_memory_is_linear_in_the_history(name):
    def peak_bytes(length):
        events = locks(1, length, 3, 0.01) if name == "linearizable" else list(ORACLES[name][0](Random(1), length))
        tracemalloc.start()
        try:
            violations(name, events)
            return tracemalloc.get_traced_memory()[1]
        finally:
            tracemalloc.stop()

    assert peak_bytes(2000) < 8 * peak_bytes(500)  # midway between linear (4) and quadratic (16)
