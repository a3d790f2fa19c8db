"""Draw the rules of one run. It has few kinds of fault, so that those occur often and undisturbed."""

from collections.abc import Collection, Hashable, Iterator, Mapping, Sequence
from random import Random
from typing import NamedTuple

from sim.search.counterexamples import weights
from sim.search.counterexamples.schedules import (
    ANY_MESSAGE,
    BROADCAST,
    NEW_BLOCK,
    RESPONSE,
    ROUND,
    UNSYNCED,
    WALL_CLOCK,
    Call,
    Rule,
    Visit,
)
from sim.search.counterexamples.weights import weighted


class Traits(NamedTuple):
    """What earlier runs have shown of a system."""

    triggers: Mapping[Hashable, float]
    """The triggers that have occurred, with weights that favor rare ones."""
    reads: Collection[str]
    """The endpoints of final reads. The others are taken to change something."""
    has_heartbeats: bool
    """Whether its processes send each other messages while they are idle."""


class RuleDrawer:
    """Draws rules with the given kinds of fault. `calls` has the weight of each operation."""

    def __init__(self, random: Random, kinds: Sequence[str], calls: Mapping[Call, float], traits: Traits) -> None:
        self._random, self._calls, self._traits = random, calls, traits
        self.writes = [call for call in calls if call[1] not in traits.reads] or list(calls)
        self._reads = [call for call in calls if call[1] in traits.reads] or list(calls)
        self._messages = {one: weight for one, weight in traits.triggers.items() if isinstance(one, tuple)}
        self._blocks = {one: weight for one, weight in traits.triggers.items() if isinstance(one, int)}
        machine_faults = weights.MACHINE_FAULTS_WITH_HEARTBEATS if traits.has_heartbeats else weights.MACHINE_FAULTS
        message_faults = weights.MESSAGE_FAULTS if self._messages else {}
        self._machine_faults = {kind: weight for kind, weight in machine_faults.items() if kind in kinds}
        self._message_faults = {kind: weight for kind, weight in message_faults.items() if kind in kinds}

    def rules(self, first_kind: str | None = None) -> tuple[Rule, ...]:
        """Draw the rules of a run. The first has the machine fault `first_kind`, if that is given and allowed."""
        count, rules = weighted(self._random, weights.RULE_COUNTS), []
        can_delay_broadcasts = BROADCAST in self._traits.triggers and "reorder" in self._message_faults
        if first_kind in self._machine_faults:
            rules.append(self._machine_rule((first_kind,)))
        elif can_delay_broadcasts and self._happens(weights.LATE_RECIPIENT_CHANCE):
            # A competing operation starts while a recipient has not heard of this one.
            visits = (self._random_visit(phase=0.0),)
            rules.append(
                Rule(BROADCAST, ("reorder",), self._hold_length(), weights.LATE_RECIPIENT_LIMIT, visits=visits)
            )
        families = [family for family in (self._machine_faults, self._message_faults) if family]
        while families and len(rules) < count:
            is_for_machines = self._random.choice(families) is self._machine_faults
            rules.append(self._machine_rule(self._machine_kinds()) if is_for_machines else self._message_rule())
        return tuple(rules)

    def stall(self) -> tuple[Rule, ...]:
        """Draw a single rule that stops one instance at some step for longer than a lease, while others go on.

        Return no rule if the allowed kinds of fault cannot do that.
        """
        random = self._random
        steps: dict[str, list[Hashable]] = {"pause": [*self._blocks], "reorder": [*self._messages]}
        allowed = self._machine_faults | self._message_faults
        kinds = {kind: weight for kind, weight in weights.STALL_KINDS.items() if kind in allowed and steps[kind]}
        if not kinds:
            return ()
        kind = weighted(random, kinds)
        trigger = weighted(random, {step: self._traits.triggers[step] for step in steps[kind]})
        # Another instance takes over. It has finished when the victim resumes, or is still at work.
        write, any_call = (random.choice(self.writes), False), (weighted(random, self._calls), False)
        visits = (
            Visit(weights.TAKEOVER_PHASE, (write,) * weighted(random, weights.TAKEOVER_WRITES)),
            Visit(1.0, (write,), shift=-weights.TAKEOVER_LEAD.draw(random)),
            Visit(1.0, (any_call,), shift=random.random()),
        )
        return (Rule(trigger, (kind,), weights.LONG_FAULT.high, most_firings=1, visits=visits, is_stall=True),)

    def leader_churn(self) -> tuple[Rule, ...]:
        """Draw rules that depose the busiest sender in every round, while clients call it, and may disturb the
        election of its successor. Return no rule if the allowed kinds of fault cannot do that."""
        random = self._random
        kinds = {kind: weight for kind, weight in weights.CHURN_KINDS.items() if kind in self._machine_faults}
        if not kinds:
            return ()
        last_write = Visit(0.0, ((random.choice(self.writes), True),))
        visit = self._write_then_read() if self._happens(weights.WRITE_THEN_READ_CHANCE) else last_write
        faults, length = (weighted(random, kinds), *self._wrong_clocks()), weights.LONG_FAULT.draw(random)
        rounds = Rule(ROUND, faults, length, weights.ROUND_LIMIT, victim="busiest", visits=(visit,))
        addition = weighted(random, weights.CHURN_ADDITIONS)
        if addition == "restarts" and "crash" in self._machine_faults and self._blocks:
            trigger, length = weighted(random, self._blocks), weights.BRIEF_FAULT.draw(random)
            return rounds, Rule(
                trigger, ("crash",), length, weights.ROUND_LIMIT, weighted(random, weights.FIRING_CHANCES)
            )
        if addition == "messages" and self._message_faults:
            return rounds, self._message_rule()
        return (rounds,)

    def _happens(self, chance: float) -> bool:
        return self._random.random() < chance

    # Faults of machines

    def _machine_rule(self, kinds: tuple[str, ...]) -> Rule:
        random, is_crash = self._random, kinds[0] == "crash"
        is_brief = self._happens(weights.BRIEF_CRASH_CHANCE if is_crash else weights.BRIEF_FAULT_CHANCE)
        length = (weights.BRIEF_FAULT if is_brief else weights.LONG_FAULT).draw(random)
        trigger = self._machine_trigger(is_crash)
        if trigger == ROUND:
            victim = weighted(random, weights.ROUND_VICTIMS)
            visits = self._visits(weights.ROUND_VISITS_CHANCE, kinds)
            return Rule(ROUND, kinds, length, weights.ROUND_LIMIT, victim=victim, visits=visits)
        if trigger == NEW_BLOCK:
            chance = weights.NEW_BLOCK_FIRING_CHANCE.draw(random)
        else:
            chance = weighted(random, weights.FIRING_CHANCES)
        return Rule(
            trigger,
            kinds,
            length,
            most_firings=weighted(random, weights.FIRING_LIMITS),
            chance=chance,
            victim=weighted(random, weights.VICTIMS),
            delay=weights.DELAY.draw(random) if self._happens(weights.DELAY_CHANCE) else 0.0,
            visits=self._visits(weights.VISITS_CHANCE, kinds),
            lead=weighted(random, self._calls) if self._happens(weights.LEADING_OPERATION_CHANCE) else None,
        )

    def _machine_trigger(self, is_crash: bool) -> Hashable:
        possible = [ROUND, RESPONSE]
        if self._blocks:
            possible += [NEW_BLOCK, "block"]
        if is_crash and UNSYNCED in self._traits.triggers:
            possible.append(UNSYNCED)
        odds = weights.TRIGGERS_WITH_HEARTBEATS if self._traits.has_heartbeats else weights.TRIGGERS
        trigger = weighted(self._random, {name: odds[name] for name in possible})
        return weighted(self._random, self._blocks) if trigger == "block" else trigger

    def _wrong_clocks(self) -> Iterator[str]:
        """Draw the faults of clocks that accompany another. Alone, they rarely harm an instance that hears others."""
        for kind, chance in weights.WRONG_CLOCK_CHANCES.items():
            has_effect = kind != "clock_jump" or WALL_CLOCK in self._traits.triggers
            if kind in self._machine_faults and has_effect and self._happens(chance):
                yield kind

    def _machine_kinds(self) -> tuple[str, ...]:
        """Draw a kind, and sometimes more."""
        kinds = [weighted(self._random, self._machine_faults), *self._wrong_clocks()]
        if self._happens(weights.SECOND_FAULT_CHANCE):
            kinds.append(weighted(self._random, self._machine_faults))
        return tuple(dict.fromkeys(kinds))

    # Faults of messages

    def _message_rule(self) -> Rule:
        random = self._random
        kinds: tuple[str, ...] = (weighted(random, self._message_faults),)
        if self._happens(weights.ANY_MESSAGE_CHANCE):
            chance = weights.ANY_MESSAGE_FIRING_CHANCE.draw(random)
            return Rule(ANY_MESSAGE, kinds, self._hold_length(), weights.ANY_MESSAGE_LIMIT, chance)
        if self._machine_faults and self._happens(weights.SECOND_FAULT_CHANCE):
            kinds += self._machine_kinds()
        messages = self._messages
        if kinds[0] == "duplicate":  # a reply cannot arrive twice
            messages = {(name, False): one for (name, is_reply), one in messages.items() if not is_reply} or messages
        return Rule(
            weighted(random, messages),
            kinds,
            self._hold_length(),
            most_firings=weighted(random, weights.MESSAGE_FIRING_LIMITS),
            chance=weighted(random, weights.MESSAGE_FIRING_CHANCES),
            victim=weighted(random, weights.MESSAGE_VICTIMS),
            visits=self._visits(weights.VISITS_CHANCE, kinds),
        )

    def _hold_length(self) -> float:
        lengths = weights.VARIED_HOLD if self._happens(weights.VARIED_HOLD_CHANCE) else weights.LONG_FAULT
        return lengths.draw(self._random)

    # Visits

    def _visits(self, chance: float, kinds: Sequence[str]) -> tuple[Visit, ...]:
        random = self._random
        if not self._happens(chance):
            return ()
        if "crash" in kinds and self._happens(weights.RESTART_VISIT_CHANCE):
            # What does the victim do before it has caught up?
            at_victim = weighted(random, self._calls), True
            return (Visit(1.0, (at_victim,) * weighted(random, weights.RESTART_VISIT_SIZES)),)
        if self._happens(weights.WRITE_THEN_READ_CHANCE):
            return (self._write_then_read(),)
        return tuple(map(self._random_visit, weighted(random, weights.VISIT_PHASES)))

    def _write_then_read(self) -> Visit:
        """Change something elsewhere, and then see whether the victim has noticed."""
        calls = (self._random.choice(self.writes), False), (self._random.choice(self._reads), True)
        return Visit(weights.LATE_PHASE, calls)

    def _random_visit(self, phase: float) -> Visit:
        count = weighted(self._random, weights.BURST_SIZES)
        chance = weights.LATE_AT_VICTIM_CHANCE if phase else weights.EARLY_AT_VICTIM_CHANCE
        return Visit(phase, tuple((weighted(self._random, self._calls), self._happens(chance)) for _ in range(count)))
