"""Random models whose calls pass through small caches, and the invariants of caches between any two events."""

import math
from collections import Counter
from collections.abc import Iterator
from dataclasses import replace

from sim.core.traffic.keys import UniformKeys
from sim.kernel.rpc.caches import LEADS, WAITS
from sim.model import CallPolicy, Model, PluginChoice
from sim.model.filters.eviction import EVICTIONS
from tests.validation.reference.hedges import with_policies
from tests.validation.swarm.snapshot import Rows, Snapshot


def with_caches(model: Model) -> Model:
    """Every call has a cache, and all requests are about a few things."""
    keyed = tuple(replace(source, keys=UniformKeys(9)) for source in model.sources)
    return with_policies(replace(model, sources=keyed), cached)


def cached(policy: CallPolicy) -> CallPolicy:
    evict = list(EVICTIONS)[policy.retry is None]
    params = {"entries": 5, "memory": 0.0, "ttl": 0.1 if policy.timeout_s else 0.0, "evict": evict}
    use = PluginChoice("local", params | {"inherit_ttl": policy.retry is not None})
    return replace(policy, filters={**policy.filters, "cache": (use,)})


def waiting(t: Snapshot) -> Iterator[str]:
    """A call waits for one that is under way, of the same client and about the same key; nobody leads twice."""
    flight = Rows(t.state["flight"], t.call.count)
    listed: list[int] = []
    leaders: Counter[tuple[int, int]] = Counter()
    for row in t.call.where(lambda row: flight.role[row] != 0):
        if not t.is_call(row):
            yield f"call {row}: has ended, and has the role {flight.role[row]}"
        if flight.role[row] == LEADS:
            leaders[flight.cache[row], flight.key[row]] += 1
            following = flight.after[row]
            while following != row and len(listed) <= t.call.count:
                listed.append(following)
                following = flight.after[following]
        elif t.attempts(row):
            yield f"call {row}: waits for another one, and has attempts"
    if sorted(listed) != t.call.where(lambda row: flight.role[row] == WAITS):
        yield f"calls {sorted(listed)} are in the rings of others, and not all others that wait"
    yield from (f"cache and key {pair}: {count} calls lead" for pair, count in leaders.items() if count > 1)


def entries(t: Snapshot) -> Iterator[str]:
    """A cache's list holds what its buckets hold, each key once, and no more than it may."""
    kept, buckets = t.tables.kept[:2]
    for row, cache in enumerate(t.state["cache"][: t.number("caches")]):
        listed = []
        entry = int(cache["newest"])
        while entry != 0 and len(listed) <= cache["buckets"]:
            listed.append(entry)
            entry = int(kept["older"][entry])
        found = []
        heads = buckets[cache["first"] : cache["first"] + cache["buckets"]]
        for head in heads[heads != 0].tolist():
            while head != 0 and len(found) <= cache["buckets"]:
                found.append(head)
                head = int(kept["next"][head])
        if sorted(listed) != sorted(found) or len(set(kept["key"][listed].tolist())) != len(listed):
            yield f"cache {row}: lists {sorted(listed)}, its buckets hold {sorted(found)}"
        if not kept["size"][listed].sum() == cache["held"] <= cache["limit"]:
            yield f"cache {row}: holds {cache['held']} of {cache['limit']}, in {len(listed)} entries"


def retries_due(t: Snapshot, row: int) -> int:
    """Events that a call without attempts waits for: one, or none where another call's end will make it."""
    return int(t.state["flight"]["role"][row] != WAITS or t.call.due[row] < math.inf)


CHECKS = (waiting, entries)
