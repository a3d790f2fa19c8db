"""The state changes in a run's log: how each reads, what ends it, and what can cause it."""

from typing import NamedTuple


class Kind(NamedTuple):
    """One kind of state change. The lists are separated by spaces.

    A text can use the fields `subjects`, `service`, `component` and `detail`. `[a|b]` is singular or plural.
    """

    text: str
    causes: str = ""
    """The kinds that can cause it. The most recent of them that is in effect at the same instances counts."""
    ends: str = ""
    """The kinds that it ends for the same subject."""
    is_state: bool = True
    """Whether it lasts until another event ends it."""


FAULT = "fault"
_SILENT = "fault down paused stopping out_of_memory"
_REMOVED = "expired evicted deregistered unhealthy"

KINDS = {
    # Instances
    "out_of_memory": Kind("{subjects} [runs|run] out of memory", FAULT),
    "restarted": Kind("failed {detail} probes restart {subjects}", "fault paused", is_state=False),
    "eviction": Kind("the drain evicts {subjects}", FAULT, is_state=False),
    "rescheduled": Kind("{component} evicts {subjects} from a lost node", _SILENT, is_state=False),
    "stopping": Kind("{subjects} [is|are] told to stop", "fault eviction restarted rescheduled"),
    "killed": Kind("{subjects} [is|are] killed with work in flight", "stopping", is_state=False),
    "down": Kind("{subjects} [goes|go] down", "fault stopping restarted out_of_memory", "paused stopping"),
    "off": Kind("{subjects} [exits|exit]", "stopping", "stopping", is_state=False),
    "paused": Kind("{subjects} [hangs|hang]", FAULT),
    "resumed": Kind("{subjects} [resumes|resume]", ends="paused", is_state=False),
    "pending": Kind("a new instance of {service} finds no node with free cores", FAULT),
    "scheduled": Kind("it gets a node", ends="pending", is_state=False),
    "starting": Kind("the new [instance|instances] {subjects} [begins|begin] to boot", FAULT),
    "up": Kind("{subjects} [is|are] up", ends="down stopping starting", is_state=False),
    "emptied": Kind("{subjects} [starts|start] with an empty cache", ends="down stopping starting"),
    "forced": Kind("the drain stops waiting for the disruption budget of {service}", FAULT, is_state=False),
    "check_failed": Kind("the canary of {service} fails a check ({detail})", FAULT, is_state=False),
    "rolled_back": Kind("the release of {service} is rolled back", FAULT, is_state=False),
    # Discovery
    "expired": Kind("the [lease|leases] of {subjects} in {component} [expires|expire]", _SILENT),
    "evicted": Kind("{component} removes {subjects}", f"{_SILENT} unhealthy"),
    "deregistered": Kind("{component} deregisters {subjects}", f"{_SILENT} unhealthy"),
    "unhealthy": Kind("{subjects} [is|are] marked unhealthy", _SILENT),
    "registered": Kind("{subjects} [registers|register] again", ends=_REMOVED, is_state=False),
    "healthy": Kind("{subjects} [is|are] marked healthy", ends="unhealthy evicted", is_state=False),
    "dropped": Kind("{detail} drops {subjects}", f"{_REMOVED} {_SILENT}"),
    "listed": Kind("{detail} lists {subjects} again", ends="dropped", is_state=False),
    "replaced": Kind("{detail} begins to call {subjects}", ends="dropped", is_state=False),
    "preserving": Kind("{subjects} [enters|enter] self-preservation, and [stops|stop] evicting instances", FAULT),
    "evicting": Kind("{subjects} [leaves|leave] self-preservation", ends="preserving", is_state=False),
    "controls": Kind("{subjects} takes over the controllers of {component}", _SILENT, is_state=False),
    "silently_lost": Kind(
        "the clients of {detail} that use {subjects} wait for their next heartbeat", _SILENT, is_state=False
    ),
    # Call policies
    "ejected": Kind("{detail} ejects {subjects} as [an outlier|outliers]", _SILENT),
    "breaker_open": Kind("the breaker of {detail} begins to reject calls to {service}", _SILENT),
    "breaker_last": Kind("the breaker rejects its last call", ends="breaker_open", is_state=False),
    "panic": Kind("{detail} enters panic mode, and also calls unhealthy instances of {service}", f"ejected {_SILENT}"),
    "hints_dropped": Kind("{service} loses its topology hints, with {detail} ready instances", f"{_REMOVED} {_SILENT}"),
    "hints_set": Kind("{service} has topology hints again", ends="hints_dropped", is_state=False),
    # Replication
    "stepped_down": Kind("{subjects} [steps|step] down as leader", f"unwritable {_SILENT}", is_state=False),
    "leadership_lost": Kind("{subjects} loses the leadership", _SILENT),
    "objectively_down": Kind("a quorum of {component} regards {detail} as down", _SILENT, is_state=False),
    "aborted": Kind("{subjects} [aborts|abort] a failover ({detail})", _SILENT, is_state=False),
    "tilt": Kind("{subjects} [enters|enter] TILT mode", _SILENT, is_state=False),
    "unwritable": Kind("{subjects} [stops|stop] accepting writes", _SILENT),
    "writable": Kind("{service} accepts writes again", ends="unwritable", is_state=False),
    "elected": Kind("{subjects} [is|are] elected leader", f"unwritable {_SILENT}", "leadership_lost", is_state=False),
    "promoted": Kind("{subjects} [is|are] promoted", f"unwritable {_SILENT}", is_state=False),
    "commits_without": Kind("{subjects} commits without {detail}", _SILENT, is_state=False),
    "marked_down": Kind("{service} marks {subjects} as down", _SILENT),
    "marked_up": Kind("{service} marks {subjects} as up", ends="marked_down", is_state=False),
    "out_of_sync": Kind("{detail} [leaves|leave] the in-sync replicas of {subjects}", _SILENT),
    "in_sync": Kind("{detail} is in sync again", ends="out_of_sync", is_state=False),
    "partition_leader": Kind("the leadership of {subjects} changes", _SILENT, is_state=False),
    "lost_writes": Kind("{service} loses acknowledged writes", f"elected promoted {_SILENT}", is_state=False),
    # Consumer groups
    "member_silent": Kind("the [session|sessions] of {detail} [expires|expire]", _SILENT, is_state=False),
    "member_slow": Kind(
        "{detail} [is|are] too slow, and [leaves its|leave their] group",
        _SILENT,
        is_state=False,
    ),
    "rebalancing": Kind("the group {subjects} rebalances", f"member_silent member_slow {_SILENT}"),
    "rebalanced": Kind("the rebalance ends", ends="rebalancing", is_state=False),
    # Caches
    "memory_full": Kind("the memory of {subjects} is full, and keys begin to be evicted"),
    "cache_full": Kind("by now, the cache of {detail} in {subjects} is full"),
    # Locks and data
    "lock_expired": Kind("the [lock|locks] that {subjects} [holds|hold] in {component} [expires|expire]", _SILENT),
    "lock_lost": Kind("{subjects} [finds|find] a lock in {component} lost", _SILENT, is_state=False),
    "stale": Kind("{component} accepts a write of {subjects} with an old lock", "lock_expired", is_state=False),
    "fenced": Kind("{component} rejects a write of {subjects} with an old lock", "lock_expired", is_state=False),
    "overwritten": Kind("{component} acknowledges a write of a key"),
    "stale_stored": Kind("a cache stores the value that was read before that write", "overwritten"),
    "stale_hit": Kind("a cache still serves an older value", "stale_stored overwritten"),
}
OF_GROUP = frozenset(
    {
        "unwritable",
        "writable",
        "commits_without",
        "elected",
        "promoted",
        "partition_leader",
        "lost_writes",
        "leadership_lost",
    }
)
"""The kinds that concern all members of a replicated component, whichever of them is the subject."""
OF_CLIENT = frozenset({"dropped", "listed", "replaced", "ejected", "breaker_open", "breaker_last", "panic"})
"""The kinds whose detail is the calling service or traffic class."""
OF_MEMBER = frozenset({"member_silent", "member_slow", "out_of_sync"})
"""The kinds whose detail is the instance that they are about. Their subject is its group or partition."""
OF_ROUTING = frozenset({"preserving", "unwritable", "panic", "ejected", "breaker_open", "leadership_lost"})
"""The states of registries, balancers and leaders. A chain has those that last into its harm, whatever caused them."""
OF_CACHES = frozenset({"memory_full", "cache_full"})
"""The kinds that cause misses, and so harm requests at other services than their own."""
OF_DATA = frozenset({"lost_writes", "stale", "overwritten", "stale_stored", "stale_hit"})
"""The kinds that harm data, and no request."""
