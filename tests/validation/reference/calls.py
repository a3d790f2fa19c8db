"""Calls in the reference simulator: sequential or parallel attempts, each with its server choice, request, response and
timeout."""

from collections.abc import Callable
from typing import TYPE_CHECKING

from sim.model import BalancerChoice, CallPolicy, Retry
from tests.validation.reference.accounts import Edge
from tests.validation.reference.balancing import Balancer
from tests.validation.reference.clock import DELIVERY, TIMEOUT, Timer, Why
from tests.validation.reference.draws import BACKOFF_WORD, BALANCE, NETWORK_OUT, derive, sample, uniform

if TYPE_CHECKING:
    from tests.validation.reference.model import Instance, Simulation, Task

MOST_RESENDS = 15
"""Linux's `tcp_retries2`."""


class Client:
    """Who calls: a source, or one life of an instance. Owns the state of its balancers."""

    def __init__(self, simulation: Simulation, zone: str | None, process: Instance | None) -> None:
        self.simulation = simulation
        self.zone = zone
        self.process = process
        self.node = None if process is None else process.node.name
        self.balancers: dict[str, Balancer] = {}

    def is_paused(self) -> bool:
        return self.process is not None and self.process.is_paused()

    def balancer(self, service: str, balance: BalancerChoice) -> Balancer:
        identity = f"{service} {balance.policy} {sorted(balance.params.items())}"
        if identity not in self.balancers:
            view = self.simulation.services[service]
            number = 0 if self.process is None else self.simulation.services[self.process.service].index(self.process)
            self.balancers[identity] = Balancer(list(view), balance.policy, balance.params, number)
        return self.balancers[identity]


class Call:
    """One call, from `start` to `on_end`, or until it is stopped."""

    def __init__(
        self,
        client: Client,
        service: str,
        endpoint: str,
        policy: CallPolicy,
        *,
        fresh: int,
        kept: int,
        depth: int,
        edge: Edge,
        on_end: Callable[[str], None],
    ) -> None:
        self.simulation = client.simulation
        self.client = client
        self.service = service
        self.endpoint = endpoint
        self.policy = policy
        self.fresh, self.kept = fresh, kept
        self.depth = depth
        """Of the task that calls; 0 for a source."""
        self.edge = edge
        self.on_end = on_end
        self.attempts = 0
        self.ended = False
        self.under_way: list[Attempt] = []
        self.back_off: Timer | None = None
        """Until the next attempt."""
        self.hedge = policy.filters["hedge"][0].params if policy.filters else None

    def start(self) -> None:
        self.edge.call_begins()
        if self.depth >= self.simulation.model.run.depth_limit:
            self.end("too_deep")
        else:
            self.try_once()

    def try_after(self, wait_s: float) -> None:
        """The next attempt starts then, and not when it was to start before."""
        timer = self.simulation.clock.after(wait_s, lambda: self.try_again(timer))
        self.back_off = timer

    def try_again(self, timer: Timer) -> None:
        if self.ended or timer is not self.back_off:
            return
        if self.client.is_paused():
            self.simulation.report.seen["back-off ends in a pause"] += 1
            must_wait = lambda: not self.ended and timer is self.back_off and self.client.is_paused()  # noqa: E731
            self.simulation.clock.hold(must_wait, lambda: self.try_again(timer))
        else:
            self.try_once()

    def try_once(self) -> None:
        fresh = derive(self.fresh, self.attempts)
        self.attempts += 1
        self.edge.attempt_begins()
        balancer = self.client.balancer(self.service, self.policy.balance)
        target = balancer.pick(derive(fresh, BALANCE), [attempt.target for attempt in self.under_way])
        if target is None:
            self.attempt_ended("unavailable", fresh)
        else:
            self.simulation.report.seen[f"pick by {balancer.policy}"] += len(balancer.view) > 1
            self.under_way.append(Attempt(self, fresh, target, balancer))
            if self.hedge and self.attempts < self.hedge["attempts"]:
                self.try_after(self.hedge["after"])

    def hedged_attempt_ended(self, outcome: str) -> None:
        """gRFC A6: a good answer or a fatal failure cancels the others; another failure sends the next one at once."""
        assert self.hedge is not None
        seen = self.simulation.report.seen
        if outcome not in self.hedge["on"]:
            seen[f"{outcome} cancels hedges"] += len(self.under_way)
            for other in list(self.under_way):
                other.give_up(cancel=True)
            self.end(outcome)
        elif self.attempts < self.hedge["attempts"]:
            seen["hedge after a failure"] += 1
            self.try_after(0.0)
        elif self.under_way:
            seen["failed beside others"] += 1
        else:
            self.end(outcome)

    def attempt_ended(self, outcome: str, fresh: int) -> None:
        """Retry after the back-off, if this outcome is retried and attempts are left."""
        self.edge.attempt_ends(outcome)
        if self.hedge:
            self.hedged_attempt_ended(outcome)
            return
        retry, seen = self.policy.retry, self.simulation.report.seen
        if retry is None or outcome not in retry.on or self.attempts == retry.attempts:
            seen["retry succeeded"] += self.attempts > 1 and outcome == "ok"
            self.end(outcome)
        else:
            seen[f"retry after {outcome}"] += 1
            seen[f"jitter {retry.jitter}"] += 1
            self.try_after(backoff_s(retry, self.attempts, fresh))

    def end(self, outcome: str) -> None:
        self.ended = True
        self.edge.call_ends(outcome)
        self.on_end(outcome)

    def stop(self, why: Why) -> None:
        """The caller is cancelled or killed: the call ends, its back-off with it. Only the cancelled send a message."""
        if self.ended:
            return
        self.ended = True
        self.edge.call_ends("cancelled")
        self.simulation.report.seen["stopped in a back-off"] += not self.under_way
        for attempt in list(self.under_way):
            attempt.give_up(cancel=why == "cancelled")


def backoff_s(retry: Retry, n: int, fresh: int) -> float:
    """The wait before retry n = 1, 2, …; the jitter is a word of the failed attempt's key."""
    base_s = min(retry.max_s, retry.initial_s * retry.factor ** (n - 1))
    u = uniform(fresh, BACKOFF_WORD)
    match retry.jitter:
        case "none":
            return base_s
        case "full":
            return u * base_s
        case "equal":
            return base_s / 2 + u * base_s / 2


class Attempt:
    """One request message and what becomes of it, as the caller sees it."""

    def __init__(self, call: Call, fresh: int, target: Instance, balancer: Balancer) -> None:
        self.call = call
        self.fresh = fresh
        self.target = target
        self.balancer = balancer
        self.waited_for = True
        self.task: Task | None = None
        """The task that it became at the instance."""
        self.resends = 0
        balancer.outstanding[target.name] += 1
        call.edge.messages += 1
        latency = call.simulation.latency_towards(call.client, target)
        self.latency_s = sample(latency, derive(fresh, NETWORK_OUT)) if latency else 0.0
        self.send()
        if call.policy.timeout_s is not None:
            call.simulation.clock.after(call.policy.timeout_s, lambda: self.conclude("timeout"), TIMEOUT)

    def send(self) -> None:
        simulation = self.call.simulation
        simulation.report.seen["requests in flight at the end"] += 1
        self.sent_s = simulation.clock.now
        simulation.clock.after(self.latency_s, lambda: self.target.receive(self))

    def plan_resend(self) -> None:
        """A dead host has lost the request, so no acknowledgement comes."""
        clock, transport = self.call.simulation.clock, self.call.policy.transport
        due_s = self.sent_s + min(transport.resend_s * 2**self.resends, transport.resend_max_s)
        clock.after(max(due_s - clock.now, 0.0), self.resend)

    def resend(self) -> None:
        if self.waited_for and self.target.cannot_receive():
            self.call.simulation.clock.hold(self.target.cannot_receive, self.resend)
        elif self.waited_for and self.resends == MOST_RESENDS:
            self.conclude("reset")
        elif self.waited_for:
            self.resends += 1
            self.call.simulation.report.seen["request sent again"] += 1
            self.send()

    def conclude(self, outcome: str) -> None:
        """A response arrives, or the timeout strikes. Nobody waits for a late response: it is dropped. A paused caller
        sees neither before it goes on, and then the response first."""
        client, simulation = self.call.client, self.call.simulation
        if self.waited_for and client.is_paused():
            simulation.report.seen[f"{'timeout' if outcome == 'timeout' else 'response'} in the caller's pause"] += 1
            priority = TIMEOUT if outcome == "timeout" else DELIVERY
            must_wait = lambda: self.waited_for and client.is_paused()  # noqa: E731
            simulation.clock.hold(must_wait, lambda: self.conclude(outcome), priority)
        elif self.waited_for:
            self.stop_waiting()
            self.call.attempt_ended(outcome, self.fresh)
        elif outcome != "timeout":
            self.call.simulation.report.seen["late response dropped"] += 1

    def give_up(self, cancel: bool) -> None:
        self.stop_waiting()
        self.call.edge.attempt_ends("cancelled")
        if cancel:
            self.call.simulation.clock.after(self.latency_s, lambda: self.target.receive_cancel(self))

    def stop_waiting(self) -> None:
        self.waited_for = False
        self.call.under_way.remove(self)
        self.balancer.outstanding[self.target.name] -= 1
