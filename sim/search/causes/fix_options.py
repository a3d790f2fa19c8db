"""List the remedies that are worth a trial, with their values, in the order in which to try them."""

from collections import defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from enum import IntEnum
from functools import cached_property
from typing import NamedTuple

from sim.accounting.phrases import names
from sim.accounting.registry import Candidate, Mechanism
from sim.accounting.resource import HELD, Changes, Relaxation, Resource
from sim.accounting.shards import merge_shards
from sim.answer.why.chains import Chains
from sim.answer.why.event_kinds import KINDS
from sim.answer.why.groups import PHRASES
from sim.model.forms.scalar import to_inline_yaml
from sim.scenario.choices import is_fact
from sim.scenario.resolution.discovery import declared_registries
from sim.scenario.variants.shards import group_of
from sim.scenario.variants.unknowns import key_path
from sim.search.causes.catalogue import OWN_CHOICE, Remedy, catalogue, remedy_for, settings_in
from sim.search.causes.free_changes import FREE_CHANGES
from sim.search.causes.holders import AT_HOLDER, Holder, holders_of
from sim.search.causes.proposals import DEFENCES, FOR_FAULTS, PROPOSALS
from sim.search.causes.reruns import Counterfactual, Step, overrides
from sim.search.causes.settings import Block, Setting, changed_values, declared_settings

LONGEST_COVERED_FAULT_S = 150.0
"""A longer lease is sized to outlast a fault of up to this length. Beyond it, nobody would wait for the owner."""


class Basis(IntEnum):
    """Why a remedy is tried. Lower values come first."""

    HOLDER = 0
    """It frees a confirmed resource at its holder."""
    CONFIRMED = 1
    """It answers a link that a rerun has confirmed."""
    OBSERVED = 2
    """It answers what happened to the harmed requests."""
    ON_CHAIN = 3
    """Its setting or resource merely lies on their chain."""


class Part(NamedTuple):
    """One remedy with its values."""

    remedy: Remedy
    step: Step
    basis: Basis
    is_separable: bool
    """Whether each of its settings must earn its place."""
    services: tuple[str, ...]
    """The services and stores that it concerns. A shard stands for its group."""

    @property
    def changes(self) -> Changes:
        return self.step.relaxation.changes

    @property
    def costs_money(self) -> bool:
        """Whether it needs more or larger machines, as far as that is known before its system is built."""
        if all(key.startswith("nodes.") and key.endswith((".zones", ".racks")) for key in self.changes):
            return False
        return self.remedy.gives_up == "money" or any(key.startswith("nodes.") for key in self.changes)

    def with_changes(self, changes: Changes) -> Part:
        """Return the part with other values, and a text that names them."""
        if changes == self.changes:
            return self
        old = {} if self.is_separable else dict(changed_values(self.changes))
        text = f"{self.remedy.name} for {names(self.services)} ({_values_text(changes, old)})"
        return self._replace(step=Step(self.step.candidate, Relaxation(text, changes)))


Plan = tuple[Part, ...]
"""The parts of one fix."""


def _values_text(changes: Changes, unsaid: Changes) -> str:
    """Return `ttl: 20s, retry_timeout: 3s`, without the values that `unsaid` has too."""
    values = {key.rpartition(".")[2]: value for key, value in changed_values(changes) if unsaid.get(key) != value}
    return ", ".join(f"{key}: {to_inline_yaml(value)}" for key, value in (values or dict(settings_in(changes))).items())


def _proposal(name: str, services: Sequence[str], values: Sequence[Relaxation], place: str = "") -> Candidate:
    """Wrap the values of a remedy as a candidate, which is what a rerun takes."""
    return Candidate(Mechanism(name, "limit", (), lambda _: ()), Resource(tuple(services), "", values, 0.0, place), 0.0)


def scaled_values(
    remedy: Remedy, settings: Sequence[Setting], factor: float, fault_s: float = 0.0
) -> dict[str, object]:
    """Return the legal values that a remedy gives the settings of a block, without those that cannot move."""
    values: dict[str, object] = {}
    for setting in settings:
        if setting.value is not None:
            outlasts_fault = remedy.raises and setting.tuning.kind == "lease"
            value = setting.written(factor * (max(setting.value, fault_s) if outlasts_fault else setting.value))
            if remedy.moves(setting, value):
                values[setting.key] = value
    return values


@dataclass
class FixOptions:
    """The options for one harm. `proofs` are the reruns that confirmed resources, the main one first."""

    actual: Counterfactual
    chains: Chains
    triggers: Sequence[Step]
    proofs: Sequence[Counterfactual]

    @cached_property
    def settings(self) -> dict[str, Setting]:
        return declared_settings(self.actual.form, self.actual.model)

    def in_order(self) -> list[list[Part]]:
        """Return the values of each remedy at each resource, the mildest first. Free remedies precede hardware."""
        parts = [*self._at_holders(), *self._of_resources()]
        parts += self._by_kind(parts)
        found: dict[object, dict[tuple[str, ...], Part]] = {}
        for part in parts:
            found.setdefault((part.remedy, part.step.candidate.identity), {}).setdefault(overrides([part.step]), part)
        options = [sorted(values.values(), key=_scales_up) for values in found.values()]

        def rank(values: Sequence[Part]) -> tuple[bool, bool, bool, Basis]:
            first, is_last_resort = values[0], self.is_last_resort(values[:1])
            return first.costs_money or is_last_resort, first.basis == Basis.ON_CHAIN, is_last_resort, first.basis

        return sorted(options, key=rank)

    def of_main_proof(self) -> Plan:
        """Return the changes of the rerun that confirmed the cause, as far as they are remedies."""
        steps = (step for system in self.proofs[:1] for step in system.steps)
        return tuple(part for step in steps for part in self._admitted(step, Basis.CONFIRMED))

    def is_last_resort(self, plan: Sequence[Part]) -> bool:
        """Return whether a plan is offered only if nothing else removes most of the harm."""
        is_brute_force = any(part.remedy.gives_up == "money" and part.basis > Basis.CONFIRMED for part in plan)
        return is_brute_force or any(self._holds(part.remedy.last_resort) for part in plan)

    def _holds(self, condition: str) -> bool:
        """Evaluate a condition of the catalogue."""
        is_after_fault = any(step.candidate.mechanism.name == "fault" for step in self.triggers)
        return condition == "always" or (condition == "after a fault" and is_after_fault)

    @cached_property
    def _confirmed(self) -> list[Candidate]:
        """The confirmed resources. What fills a limit comes before that limit."""
        steps = [step for system in self.proofs for step in system.steps if not step.is_trigger]
        first = {step.candidate.identity: step for step in reversed(steps)}
        # Only a capacity may be relaxed twice.
        steps = [step for step in steps if step.candidate.mechanism.stations or step is first[step.candidate.identity]]
        return sorted((step.candidate for step in steps), key=lambda one: one.mechanism.role != "condition")

    @cached_property
    def _full(self) -> list[Candidate]:
        """The capacities on the chain that were nearly exhausted."""
        capacities = (one for one in self.chains.candidates if one.mechanism.stations)
        return [one for one in capacities if (one.resource.utilization or 0.0) >= HELD]

    def _group_of(self, name: str) -> str:
        return group_of(self.actual.form.given, name)

    def _admitted(self, step: Step, basis: Basis, remedy: Remedy | None = None) -> Iterator[Part]:
        """Yield a change as a part, if the catalogue has it and it answers a symptom."""
        changes, design = step.relaxation.changes, self.actual.form.design
        if (design.choices or design.only) and any(is_fact(tuple(key.split("."))) for key in changes):
            remedy = OWN_CHOICE
        remedy = remedy or remedy_for(step, self.settings)
        if changes and remedy and any(group.how not in remedy.unless for group in self.chains.groups):
            yield Part(
                remedy, step, basis, remedy.is_separable, tuple(map(self._group_of, step.candidate.resource.services))
            )

    def _of_candidate(self, candidate: Candidate, basis: Basis, remedy: Remedy | None = None) -> Iterator[Part]:
        for change in (*candidate.resource.remedies, *candidate.resource.relaxations):
            yield from self._admitted(Step(candidate, change), basis, remedy)

    def _at_holders(self) -> Iterator[Part]:
        """Yield the remedies at the holders of the confirmed resources, and of the other full ones on the chain."""
        account = self.chains.account
        holders: dict[Holder, Basis] = {}
        for candidates, basis in ((self._full, Basis.OBSERVED), (self._confirmed, Basis.HOLDER)):
            for candidate in (one for one in candidates if one.mechanism.stations and one.resource.services):
                holders |= dict.fromkeys(holders_of(account, candidate), basis)
        for holder, basis in holders.items():
            for name, propose in AT_HOLDER.items():
                proposed = _proposal(name, [holder.service], list(propose(account, holder)))
                for candidate in merge_shards(account, [proposed]):
                    yield from self._of_candidate(candidate, basis, catalogue()[name])

    def _of_resources(self) -> Iterator[Part]:
        """Yield the changes of the confirmed resources, of the observations, and of the defences on the chain."""
        account = self.chains.account
        for candidate in self._confirmed:
            yield from self._of_candidate(candidate, Basis.CONFIRMED)
        proposed = [
            _proposal(name, group.places, values)
            for group in self.chains.groups
            for name, propose in PROPOSALS.items()
            if self._holds("after a fault") or name not in FOR_FAULTS
            if group.how in PHRASES and (values := list(propose(account, group)))
        ]
        exhausted = {name for one in self._confirmed if one.mechanism.stations for name in one.resource.services}
        for candidate in merge_shards(account, proposed):
            remedy = catalogue()[candidate.mechanism.name]
            is_confirmed = remedy.name not in FOR_FAULTS and self._confirmed_services(remedy)
            basis = Basis.CONFIRMED if is_confirmed else Basis.OBSERVED
            if remedy.name in FREE_CHANGES and not exhausted.isdisjoint(candidate.resource.services):
                basis = Basis.HOLDER
            yield from self._of_candidate(candidate, basis, remedy)
        for candidate in self.chains.candidates if self.triggers else ():
            if candidate.mechanism.name in DEFENCES:
                yield from self._of_candidate(candidate, Basis.OBSERVED)
        for candidate in self._full:
            if all(candidate.identity != one.identity for one in self._confirmed):
                yield from self._of_candidate(candidate, Basis.ON_CHAIN)

    def _confirmed_services(self, remedy: Remedy) -> set[str]:
        """Return the services at which a rerun has confirmed one of a remedy's mechanisms."""
        own = (one for one in self._confirmed if one.mechanism.name in remedy.mechanisms)
        return {self._group_of(name) for one in own for name in one.resource.services or ("",)}

    def _by_kind(self, others: Sequence[Part]) -> list[Part]:
        """Return the remedies for each block of settings on the chain, unless a mechanism has proposed its own."""
        parts: list[Part] = []
        for remedy in (remedy for remedy in catalogue().values() if remedy.kinds):
            own = [part for part in others if part.remedy is remedy]
            proposed = {key for part in own for key, _ in changed_values(part.changes)}
            covered = {name for part in own for name in part.services}
            blocks = defaultdict[Block, list[Setting]](list)
            for setting in self.settings.values():
                if setting.tuning.kind in remedy.kinds:
                    blocks[setting.block].append(setting)
            for block, settings in blocks.items():
                services = self._services_of(block)
                if not proposed.isdisjoint(one.path for one in settings):
                    continue
                if not (self._confirmed_services(remedy) - covered).isdisjoint(services):
                    parts += self._of_block(remedy, settings, services, Basis.CONFIRMED)
                elif self._applies_along_chain(remedy, settings):
                    parts += self._of_block(remedy, settings, services, Basis.ON_CHAIN)
        return parts

    def _applies_along_chain(self, remedy: Remedy, settings: Sequence[Setting]) -> bool:
        """Return whether to try a remedy on a block although no rerun has confirmed its resource."""
        # If nothing has changed its state, no lease has expired and no threshold was reached.
        has_events = any(line.time_s > 0.0 and line.event in KINDS for line in self.chains.run.journal)
        has_main_kind = any(setting.tuning.kind == remedy.kinds[0] for setting in settings)
        return self._holds(remedy.whole_chain) and has_main_kind and (has_events or bool(self.triggers))

    def _of_block(
        self, remedy: Remedy, settings: Sequence[Setting], services: Sequence[str], basis: Basis
    ) -> Iterator[Part]:
        block = settings[0].block
        for factor in remedy.factors if services else ():
            if values := scaled_values(remedy, settings, factor, self._longest_fault_s):
                text = f"{remedy.name} for {names(services)} ({_values_text(values, {})})"
                step = Step(_proposal(remedy.name, services, [], block.path), Relaxation(text, block.changes(values)))
                yield from (part._replace(is_separable=True) for part in self._admitted(step, basis, remedy))

    def _services_of(self, block: Block) -> list[str]:
        """Return the services on the chain that a block of settings concerns: its owner, or those that it calls."""
        section, owner, *inner = key_path(block.path)
        if section == "registry":
            concerned = declared_registries(self.actual.form)[0].services
        elif section == "traffic" or (section == "services" and inner[:1] == ["calls"]):
            callees = [edge.to.service for edge in self.chains.account.edges if edge.client == owner]
            concerned = [name for name in callees if section == "traffic" or inner[1] in (name, "default")]
        else:
            concerned = [owner] if section in ("services", "stores") else list(self._on_chain)
        return [name for name in dict.fromkeys(map(self._group_of, concerned)) if name in self._on_chain]

    @cached_property
    def _on_chain(self) -> dict[str, None]:
        """The services that the harmed requests passed or depend on, and those of the confirmed resources."""
        found = [name for one in self._confirmed for name in one.resource.services]
        for group in self.chains.groups:
            found += [name for path in group.paths for name in path]
            found += [name for place in group.places for name in sorted(self.chains.account.downstream(place))]
        used = {*self.actual.form.services, *self.actual.form.stores}
        return dict.fromkeys(self._group_of(name) for name in found if name in used or self._group_of(name) in used)

    @cached_property
    def _longest_fault_s(self) -> float:
        ended = (end_s - start_s for _, start_s, end_s in self.chains.run.faults if end_s < self.chains.run.end_s)
        return min(max(ended, default=0.0), LONGEST_COVERED_FAULT_S)


def _scales_up(part: Part) -> bool:
    """Return whether a part makes instances larger. More of them are tried first."""
    return part.remedy.name == "more instances" and all(key.endswith(".cores") for key in part.changes)
