"""Name the timers and limits that acted, beside the events and the rows of *Why*.

That a value acted does not show that it decided anything, so the output only names it, with its origin.
"""

import math
from collections.abc import Collection, Iterable, Iterator, Sequence
from dataclasses import dataclass
from functools import cached_property
from typing import NamedTuple

from sim.core.names import CallName
from sim.core.timer_names import TimerName
from sim.engine.observed.amplifiers import downstream_services
from sim.engine.observed.run import CALLS, Run
from sim.model import CallPolicy
from sim.model.policies.clients import Tcp
from sim.model.reasons import OUTCOME_PHRASES, PHRASES
from sim.model.reporting import waits
from sim.model.reporting.waits import Wait
from sim.scenario.analysis.timers import Timer, Timers, timers_text

MOST_NAMED = 5
TIMED_OUT, HANDSHAKE = "timed out", "unanswered handshake"
KEYS_OF_CALLS = {
    OUTCOME_PHRASES["backing_off"]: ("transport.reconnect_backoff",),
    OUTCOME_PHRASES["given_up"]: ("transport.user_timeout", "transport.ping"),
    OUTCOME_PHRASES["no_port"]: ("transport.time_wait",),
    PHRASES["breaker"]: ("breaker.open_for",),
    waits.BACKOFF: ("retry.backoff",),
    waits.LIMIT: ("limit.concurrent",),
}
"""The keys of the calls to a service that act in a row, by the wording of its activity."""
KEYS_OF_SERVERS = {
    PHRASES["queue_full"]: "concurrency.queue",
    PHRASES["connection_limit"]: "max_connections",
    OUTCOME_PHRASES["too_many"]: "max_connections",
    waits.WORKER: "concurrency.workers",
}
"""Likewise, the keys of the service or store itself."""
EXPIRED = (TIMED_OUT, *(OUTCOME_PHRASES[name] for name in ("timeout", "dead_end", "no_session", "backlog_full")))


class Candidate(NamedTuple):
    """Timers that acted together."""

    timers: Sequence[Timer]
    is_during_harm: bool


class NamedTimers:
    """The few timers that an output names, each where it first appears.

    Defaults come before written values, those that acted during the harm before others, and longer ones first.
    """

    def __init__(self, candidates: Iterable[Candidate]) -> None:
        ranked = []
        for timers, is_during_harm in candidates:
            longest_s = max((one.duration_s for one in timers), default=0.0)  # a threshold multiplies its interval
            ranked += [((one.is_written, not is_during_harm, -(one.duration_s or longest_s)), one) for one in timers]
        distinct = dict.fromkeys(timer for _, timer in sorted(ranked, key=lambda entry: entry[0]))
        self._unnamed = set(list(distinct)[:MOST_NAMED])

    def suffix(self, timers: Iterable[Timer]) -> str:
        """Return ` (ttl 30 s, Patroni's default)`, or "" if none of these is left to name."""
        own = [timer for timer in dict.fromkeys(timers) if timer in self._unnamed]
        self._unnamed.difference_update(own)
        return f" ({timers_text(own)})" if own else ""


@dataclass
class RowTimers:
    """Finds the defaults that acted in the rows of a breakdown, from the counters of one variant's calls."""

    timers: Timers
    runs: Sequence[Run]
    saturated: Collection[str]
    """The services that had a saturated resource."""

    def of_row(self, wait: Wait, source: str) -> list[Timer]:
        """Return those of a row of a flow, whose traffic class or queue is `source`."""
        return [timer for timer in dict.fromkeys(self._acted(wait, source)) if timer and not timer.is_written]

    def _acted(self, wait: Wait, source: str) -> Iterator[Timer | None]:
        others = self._sources - {source}
        calls = [call for call in self._calls if call.caller.client not in others]
        caller = wait.detail.rpartition("from ")[2] if "from " in wait.detail else ""
        direct = [call for call in calls if call.to.service == wait.place and caller in ("", call.caller.client)]
        if _is_about(wait, *EXPIRED) or wait.activity == waits.NO_RESPONSE:
            above = (call for call in calls if wait.place in downstream_services(self.runs[0], call.to.service))
            for call in (call for call in above if call in self._timed_out):
                yield from self.time_limits(call, was_dialling=call in direct and HANDSHAKE in wait.detail)
        yield from self._of_transport(wait, direct)
        yield from self._absent_limits(wait, direct)
        for template, keys in KEYS_OF_CALLS.items():
            yield from self._of_calls(direct, *keys) if _is_about(wait, template) else ()
        for template, key in KEYS_OF_SERVERS.items():
            if _is_about(wait, template) and (timer := self.timers.find(TimerName(wait.place, key))):
                yield None if timer.value is None else timer

    def _of_transport(self, wait: Wait, calls: Sequence[CallName]) -> Iterator[Timer]:
        if "retransmission" in wait.detail:
            yield from self._of_calls(calls, "transport.rto_min", "transport.resend")
        if _is_about(wait, OUTCOME_PHRASES["given_up"]):
            pinging = (call for call in calls if any(self._of_calls([call], "transport.ping")))
            yield from self._of_calls(pinging, "transport.ping_timeout")
        for call in calls if HANDSHAKE in wait.detail else ():
            shortest_s = min((one.shortest_limit_s or math.inf for one in self._policies(call)), default=math.inf)
            found = self._of_calls([call], "transport.connect_timeout", when_absent=True)
            yield from (timer for timer in found if timer.value is None or timer.duration_s <= shortest_s)

    def _absent_limits(self, wait: Wait, calls: Sequence[CallName]) -> Iterator[Timer | None]:
        """Yield the limits for lack of which the requests of a row waited."""

        def absent(name: TimerName, wording: str) -> Timer | None:
            timer = self.timers.find(name)
            return timer._replace(key=wording) if timer and timer.value is None else None

        if wait.activity == waits.NO_RESPONSE or wait.detail == "no response":
            for call in (call for call in calls if not any(one.time_limits for one in self._policies(call))):
                yield absent(TimerName(call.caller.client, "timeout", wait.place), f"timeout in {call.caller.client}")
            yield absent(TimerName(wait.place, "keep_alive"), "keep_alive")
        if wait.place in self.saturated and _is_about(wait, waits.WORKER):
            yield absent(TimerName(wait.place, "concurrency.queue"), "queue limit")
        if wait.place in self.saturated and _is_about(wait, waits.CORE):
            yield absent(TimerName(wait.place, "concurrency limit"), "concurrency limit, so requests share the cores")

    @cached_property
    def _calls(self) -> list[CallName]:
        """The calls that were made, except probes."""
        scopes = (scope for run in self.runs for scope in run.scopes if scope.kind in CALLS and scope.total.offered)
        return list(dict.fromkeys(scope.call for scope in scopes if not scope.call.caller.probe))

    @cached_property
    def _sources(self) -> set[str]:
        return {scope.name for scope in self.runs[0].scopes if scope.kind == "source"}

    @cached_property
    def _timed_out(self) -> set[CallName]:
        scopes = (scope for run in self.runs for scope in run.scopes if scope.kind in CALLS)
        return {scope.call for scope in scopes if scope.attempts.get("timeout")}

    def _policies(self, call: CallName) -> list[CallPolicy]:
        return self.timers.policies(call.caller.client, call.to.service)

    def time_limits(self, call: CallName, *, was_dialling: bool) -> Iterator[Timer]:
        """Yield the limit that ends a call's first attempt, unless a shorter one has ended its dial."""
        for policy in self._policies(call):
            limits_s, transport = policy.time_limits, policy.transport
            dial_s = transport.connect_timeout_s if was_dialling and isinstance(transport, Tcp) else None
            if limits_s and min(limits_s.values()) <= (dial_s or math.inf):
                yield from self._of_calls([call], min(limits_s, key=limits_s.__getitem__))

    def _of_calls(self, calls: Iterable[CallName], *keys: str, when_absent: bool = False) -> Iterator[Timer]:
        for call in calls:
            found = (self.timers.find(TimerName(call.caller.client, key, call.to.service)) for key in keys)
            yield from (timer for timer in found if timer and (when_absent or timer.value is not None))


def _is_about(wait: Wait, *templates: str) -> bool:
    """Return whether a row, or what its requests did when they ended, has one of these wordings."""
    phrases = (template.format(wait.place, service=wait.place).removeprefix("were ") for template in templates)
    return any(phrase in (wait.activity, wait.detail.partition(":")[0]) for phrase in phrases)
