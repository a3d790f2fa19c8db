"""Apply a fault schedule to a running simulation: watch its steps and messages, and add faults and operations."""

from collections import Counter, defaultdict, deque
from collections.abc import Collection, Hashable, Sequence
from functools import partial

from sim.core.user_random import seeded_random
from sim.engine.cluster import Cluster
from sim.engine.processes.interception import Envelope, Interception
from sim.search.counterexamples import weights
from sim.search.counterexamples.broadcasts import Broadcasts
from sim.search.counterexamples.injection import Injector
from sim.search.counterexamples.operations import OperationSender
from sim.search.counterexamples.schedules import (
    ANY_MESSAGE,
    BROADCAST,
    FATES,
    NEW_BLOCK,
    RESPONSE,
    ROUND,
    UNSYNCED,
    FaultSchedule,
    Rule,
)
from sim.systems.workloads.clients import WorkloadRun

RECENT_MESSAGES = 8
"""The messages by which the busiest sender is chosen."""
ROUND_GAP_S = 1e-5
"""Lets the faults of one round end before the next begins."""


class Nemesis:
    """`hits` is the list to which the probes in the user's code append."""

    def __init__(
        self,
        cluster: Cluster,
        workloads: Sequence[WorkloadRun],
        schedule: FaultSchedule,
        hits: list[int],
        spared: Collection[str],
    ) -> None:
        self._env, self._runtime = cluster.env, cluster.components["processes"]
        self._schedule, self._hits = schedule, hits
        self._random = seeded_random(schedule.seed, 0, "nemesis")
        model = cluster.env.tables.model
        # Leave time for an operation after the last fault.
        self._healed_s = model.run.duration_s - min(2 * schedule.latency_s, model.run.duration_s / 10)
        self.injector = Injector(cluster, self._random, spared, dict(schedule.outage_limits_s), self._on_message)
        on_success = partial(self._trigger, RESPONSE)
        self._operations = OperationSender(cluster, workloads, schedule, self._random, self.injector.tick, on_success)
        members = {name: names for names in self.injector.members.values() for name in names}
        self._broadcasts = Broadcasts(self._random, members, schedule.latency_s)
        self.counts = Counter[Hashable]()
        """How often each block has run, and each kind of message has passed."""
        self._rules = defaultdict[Hashable, list[Rule]](list)
        self._firings = Counter[Rule]()
        self._known_blocks = defaultdict[str, set[int]](set)
        self._senders = deque[str](maxlen=RECENT_MESSAGES)
        self._visited_until_s = 0.0
        self._last_victim: str | None = None
        hits.clear()
        self._runtime.scheduler.after_turn.append(self._on_turn)
        self._start()

    def _start(self) -> None:
        schedule, random = self._schedule, self._random
        if schedule.first_call:
            self._operations.send_at(schedule.ready_s, [(schedule.first_call, None)])
        start_s = schedule.faults_from_s if schedule.first_call else schedule.ready_s
        for number in range(schedule.bursts):
            is_early = number == 0 and random.random() < weights.EARLY_BURST_CHANCE
            time_s = start_s if is_early else random.uniform(start_s, self._healed_s)
            self._env.call_later(time_s, self._operations.send_burst)
        for rule in schedule.rules:
            self._rules[rule.trigger].append(rule)
            if rule.is_stall:  # an operation to stall, early enough for the whole length of the fault
                call = weights.weighted(random, dict(schedule.call_weights))
                self._operations.send_at(max(schedule.faults_from_s, schedule.ready_s), [(call, None)])
            elif rule.trigger == ROUND:
                time_s = max(schedule.faults_from_s, schedule.ready_s) + random.uniform(0, schedule.latency_s)
                self._env.call_later(time_s, self._round, rule)

    # Triggers

    def _round(self, rule: Rule) -> None:
        if self._fires(rule):
            self._strike(rule, None)
            period_s = max(rule.length, weights.SHORTEST_ROUND) * self._schedule.scale_s
            self._env.call_later(period_s + ROUND_GAP_S, self._round, rule)

    def _on_turn(self, name: str) -> None:
        life, hits = self._runtime.hosts[name].life, self._hits
        if life and self._runtime.scheduler.turns in life.disk.step_ends:
            self.counts[UNSYNCED] += 1
            self._trigger(UNSYNCED, name)
        if not hits:
            return
        self.counts.update(hits)
        triggers: list[Hashable] = [trigger for trigger in self._rules if trigger in hits]
        if not self._known_blocks[name].issuperset(hits):
            self._known_blocks[name].update(hits)
            triggers.append(NEW_BLOCK)
        hits.clear()
        for trigger in triggers:
            self._trigger(trigger, name)

    def _trigger(self, trigger: Hashable, actor: str | None) -> None:
        for rule in filter(self._fires, self._rules.get(trigger, ())):
            strike = partial(self._env.call_later, rule.delay * self._schedule.scale_s, self._strike, rule, actor)
            if rule.lead and self._operations.remaining:
                self._operations.send_at(self._env.now, [(rule.lead, actor)], strike)
            else:
                strike()

    def _on_message(self, envelope: Envelope) -> Interception | None:
        kind = envelope.endpoint, envelope.is_reply
        self.counts[kind] += 1
        self._senders.append(envelope.sender)
        rules = [*self._rules.get(kind, ()), *self._rules.get(ANY_MESSAGE, ())]
        if envelope.receiver in self._runtime.hosts and not envelope.is_reply:
            self.counts[ANY_MESSAGE] += 1
            rules += self._broadcast_rules(envelope)
        for rule in filter(self._fires, rules):
            if caught := self._intercept(rule, envelope):
                return caught
        return None

    def _broadcast_rules(self, request: Envelope) -> Sequence[Rule]:
        rules = self._rules.get(BROADCAST, ())
        if not rules and self._broadcasts.has_occurred:
            return ()
        is_chosen = self._broadcasts.is_for_chosen_recipient(request, self._env.now)
        if self._broadcasts.has_occurred:
            self.counts[BROADCAST] = 1
        return rules if is_chosen else ()

    def _fires(self, rule: Rule) -> bool:
        is_in_time = self._schedule.faults_from_s < self._env.now < self._healed_s
        fires = is_in_time and self._firings[rule] < rule.most_firings and self._random.random() < rule.chance
        self._firings[rule] += fires
        return fires

    # Faults

    def _intercept(self, rule: Rule, envelope: Envelope) -> Interception | None:
        factor = (weights.HOLD_FACTOR_WITH_VISITS if rule.visits else weights.HOLD_FACTOR).draw(self._random)
        until_s = min(self._env.now + factor * rule.length * self._schedule.scale_s, self._healed_s)
        caught = self.injector.intercept(envelope, FATES[rule.kinds[0]], until_s)
        if caught:
            self.injector.kinds.add(rule.kinds[0])
            ends = [name for name in (envelope.sender, envelope.receiver) if name in self._runtime.hosts]
            self._env.call_later(0.0, self._strike, rule, ends[0 if rule.victim == "actor" else -1], until_s)
        return caught

    def _strike(self, rule: Rule, actor: str | None, until_s: float | None = None) -> None:
        now_s, scale_s, victim = self._env.now, self._schedule.scale_s, self._victim(rule, actor)
        until_s = until_s or min(now_s + rule.length * scale_s, self._healed_s)
        if until_s <= now_s:
            return
        struck = [
            kind in FATES or self.injector.strike(kind, victim, until_s, scale_s, alone=rule.is_stall)
            for kind in rule.kinds
        ]
        if any(struck) and rule.visits and now_s >= self._visited_until_s:
            self._visited_until_s = (now_s + until_s) / 2  # faults in quick succession would use up the operations
            self._visit(rule, victim, until_s)

    def _visit(self, rule: Rule, victim: str | None, until_s: float) -> None:
        random, now_s = self._random, self._env.now
        others = [name for name in self._runtime.hosts if name != victim] or [victim]
        for visit in rule.visits:
            if random.random() < weights.EACH_VISIT_CHANCE:
                calls = [(call, victim if at_victim else random.choice(others)) for call, at_victim in visit.calls]
                time_s = now_s + visit.phase * (until_s - now_s) + visit.shift * self._schedule.latency_s
                self._operations.send_at(time_s, calls)

    def _victim(self, rule: Rule, actor: str | None) -> str | None:
        victims = self.injector.victims
        if rule.victim == "busiest" and (senders := [one for one in self._senders if one != self._last_victim]):
            actor = self._last_victim = max(senders, key=lambda name: senders.count(name) if name in victims else 0)
        elif victims and (rule.victim == "random" or actor is None):
            actor = self._random.choice(victims)
        return actor
