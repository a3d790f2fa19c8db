"""The closed list of reasons for which a call fails, and their wording in the lines `Why` and `Failed`.

A reason belongs to the place where a failure arises. The callers above that place only pass the failure on.
"""

from collections.abc import Iterable
from typing import NamedTuple

PHRASES = {
    # Declared in the scenario, or raised by the user's code
    "declared": "got an error from {service}",
    "injected": "were failed on arrival by a fault in {service}",
    "handler": "ended in {service} with {subject}",
    "exception": "ended in {service} with {subject}{quote}",
    "custom_step": "were failed by the step {subject} of {service}",
    # Connections, locks and leadership
    "pool_timeout": "timed out in {service} waiting for a connection to {store}",
    "lock_timeout": "timed out in {service} waiting for the lock {subject} in {store}",
    "mutex_timeout": "timed out in {service} waiting for the mutex {subject}",
    "lock_not_acquired": "could not acquire the lock {subject} from {store} in {service}",
    "deadlock": "were aborted in {service} by a deadlock in {store}",
    "conflict": "were aborted in {service} by an optimistic conflict in {store}",
    "rolled_back": "had their transaction in {store} rolled back",
    "lost_lease": "lost their lease in {store} while they waited in {service} for the lock {subject}",
    "fenced": "had lost the lease of their lock and were rejected by the fencing of {subject} in {service}",
    "unlocked": "held no lock and were rejected by the guard of {subject} in {service}",
    "standby": "were rejected by a standby of {service}",
    # Other steps
    "duplicate": "were rejected by {service} as duplicates of a request that had not completed",
    "barrier": "were rejected by {service} because their effect {subject} had been undone",
    "commit_aborted": "had their two-phase commit aborted by {service}",
    "too_few_replies": "got too few replies to their fan-out in {service}",
    "work_item": "were failed by a channel worker of {service}",
    # Stores
    "command_refused": "were refused by {service}{quote}",
    "not_committed": "were not confirmed by the leader of {service} and its replicas",
    "not_primary": "were refused by a server of {service} that was not a working primary",
    "not_replicated": "were not confirmed by enough replicas of {service}",
    "store_full": "were refused by {service} because its memory was full",
    "no_room": "found no room for their value in {service}",
    "too_few_replicas": "found too few live replicas in {service}",
    "replica_timeout": "timed out in {service} waiting for replicas",
    "partition_throttled": "were throttled by a partition of {service}",
    "not_published": "used up their retries to publish to {service}",
    # Rejected by the server
    "queue_full": "were rejected by {service} because its queue was full",
    "connection_limit": "were refused by {service}: too many connections",
    "rate_limit": "were rejected by the rate limit of {service}",
    "concurrency_limit": "were rejected by the concurrency limit of {service}",
    "admission_control": "were rejected by the admission control of {service} ({subject})",
    # Rejected by the caller
    "breaker": "were blocked before {service} by an open circuit breaker",
    "client_limit": "were blocked before {service} by a {subject}",
    "client_filter": "were blocked before {service} by the filter {subject}",
    "merged": "shared the error of another call to {service}, with which a cache had merged theirs",
    "disconnected": "found their client disconnected from {service}",
    "function_limit": "were throttled by the function {service}",
    # The server's process has ended. `ending` is `refused after` or `cut off when`.
    "crashed": "were {ending} {service} crashed",
    "out_of_memory": "were {ending} {service} ran out of memory",
    "probe_restart": "were {ending} a failed probe restarted {service}",
    "stopped": "were {ending} {service} was stopped",
    # The server's process is running.
    "connection_reset": "were cut off when their connection to {service} was reset",
    "connection_refused": "were refused by {service}",
    # No step of the handler declares a reason. The walk over all features checks that this does not occur.
    "unrecorded": "ended with an error in {service}",
}
"""The phrase of each kind of reason. It follows `12 % of the requests`."""
OUTCOME_PHRASES = {
    "timeout": "timed out waiting for {}",
    "error": "failed in {}",
    "shed": "rejected by {} under load",
    "barred": "blocked before {} by a circuit breaker or a limit",
    "throttled": "throttled by the function {}, or blocked before it",
    "refused": "refused: the process of {} was dead",
    "reset": "cut off when {} crashed",
    "unavailable": "had no instance of {} to call",
    "too_deep": "exceeded the call depth limit at {}",
    "closed_idle": "sent on an idle connection that {} was just closing",
    "too_many": "refused by {}: too many connections",
    "no_session": "timed out waiting for a free session of {}",
    "dead_end": "timed out on a connection to a dead host of {}",
    "given_up": "cut off when an unresponsive connection to {} was abandoned",
    "no_address": "got no response to the DNS lookup of {}",
    "backing_off": "failed during the back-off before reconnecting to {}",
    "request_too_large": "refused by {}: the request exceeded its max_request_size",
    "response_too_large": "got a response from {} that exceeded max_response_size",
    "no_route": "found no route to a dead host of {}",
    "no_port": "found no free local port to connect to {}",
    "backlog_full": "timed out connecting to {}: its accept queue was full",
    "slow_lookup": "timed out waiting for the DNS lookup of {}",
    "unfinished": "had no response when the run ended",
}
"""The phrase for each outcome whose reason adds nothing. It follows the count; `{}`
stands for the services that were called."""
MOST_TEXTS = 2
"""Two different texts of an exception suffice to show that its text varies."""


class Reason(NamedTuple):
    """Why a call failed. `kind` is a key of `PHRASES`."""

    kind: str
    subject: str = ""
    """What the phrase names: a lock, a limit, or an exception with its file and line."""
    store: str = ""
    """The store that the failing handler waited for."""
    texts: tuple[str, ...] = ()
    """The texts of an exception. They are the user's, so they must never be used as a template."""

    @property
    def identity(self) -> tuple[str, str, str]:
        """What the failures of one reason have in common."""
        return self.kind, self.subject, self.store

    def phrase(self, service: str, ending: str) -> str:
        quote = f" ({'such as ' if len(self.texts) > 1 else ''}“{self.texts[0]}”)" if self.texts else ""
        fields = {"subject": self.subject, "store": self.store, "quote": quote}
        return PHRASES[self.kind].format(service=service, ending=ending, **fields)


Reasons = tuple[Reason, ...]
"""The reason of some failures, or several alternatives if the run has not recorded which of them applies."""


def merged(reasons: Iterable[Reason]) -> Reasons:
    """Return each reason once, with the first of its different texts."""
    found: dict[tuple[str, str, str], Reason] = {}
    for reason in reasons:
        earlier = found.get(reason.identity, reason)
        texts = tuple(dict.fromkeys(earlier.texts + reason.texts))
        found[reason.identity] = reason._replace(texts=texts[:MOST_TEXTS])
    return tuple(found.values())


def identities(reasons: Reasons) -> tuple[tuple[str, str, str], ...]:
    """Return a key that is equal for failures with the same reasons, whatever their texts."""
    return tuple(reason.identity for reason in reasons)


def is_only(reasons: Reasons, *kinds: str) -> bool:
    """Return whether there is no reason other than these kinds."""
    return all(reason.kind in kinds for reason in reasons)


def reasons_phrase(reasons: Reasons, service: str, ending: str = "refused or cut off when") -> str:
    """Return `were rejected by the rate limit of api`, with alternatives joined by `or`."""
    return " or ".join(reason.phrase(service, ending) for reason in reasons)


def reasons_from_data(rows: Iterable[Iterable[object]]) -> Reasons:
    """Rebuild reasons from their JSON, in which tuples are lists."""
    reasons = (Reason._make(row) for row in rows)
    return tuple(reason._replace(texts=tuple(reason.texts)) for reason in reasons)
