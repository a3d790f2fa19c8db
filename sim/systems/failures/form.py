"""Scenario forms of faults: their schedules, and how an entry of `failures` is parsed.

A kind of fault is a dataclass decorated with `@fault`; its fields declared with `needed` and `setting` are its scenario
keys. A kind that needs custom parsing subclasses a form instead, in which the key that names the kind is a field.
"""

import sys
from abc import ABC, abstractmethod
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import replace
from typing import Annotated, Any, ClassVar, NamedTuple

from pydantic import ValidationInfo

from sim.core.errors import InputProblem, Location
from sim.core.kind_table import KindTable
from sim.core.parameters import parameters_of
from sim.core.words import listed
from sim.model import Fault, Once, Renewal, When
from sim.model.forms import Form, MistakeError, MistakesError, inside, show, suggestion
from sim.model.forms.base import example_value, fields_by_key, rename_keys, validate_form
from sim.model.forms.declared import MeanInterval, PositiveDistribution
from sim.model.forms.fields import (
    Duration,
    DurationOrZero,
    Probability,
    custom_parser_metadata,
    declare_optional,
    form_fields_from_dataclass,
    make_form_subclass,
    require,
)
from sim.model.forms.schemas import Rules, any_of, at_least_one_key_rule, exactly_one_key_set_rule, shared_schema
from sim.systems.failures.common_cause import split_common_cause
from sim.systems.failures.leader import AtLeader
from sim.systems.failures.outages.field import OutagesField
from sim.systems.failures.random_draws import CandidateTargets, ChaosRandomSource
from sim.systems.failures.roles import missing_role_reason
from sim.systems.failures.system import FaultTargetIndex, LeaderName

FAULT_FORMS: KindTable[type[FaultForm]] = KindTable()
"""The pydantic class that parses each kind of fault, by the scenario key that names the kind."""
ON_THE_NETWORK = (("nodes",), ("services",), ("traffic",), ("network",))
"""Scenario sections that must be readable before the targets of a network fault can be validated."""
SCHEDULES = "use at:, for: and repeat: to put the fault on a schedule, or mtbf: and mttr: for a random one"
SHAPE = "a mapping such as {at: 40s, crash: app-2, for: 20s}"


class ResolvedFault(NamedTuple):
    """A fault resolved from a `failures` entry.

    `where` locates its target within the entry. `idle` says why the fault would have no effect; it is empty otherwise.
    """

    where: Location
    fault: Fault
    idle: str = ""
    is_felt: bool = True
    """Whether the target has the resource that the fault affects, such as a disk for `slow_disk`."""


class FaultForm(Form, ABC):
    """Base class for parsing `failures` entries. By itself it supports only scheduled faults."""

    kind: ClassVar[str]
    example: ClassVar[str]
    needs: ClassVar[tuple[Location, ...]] = (("nodes",), ("services",), ("registry",), ("stores",))
    """Scenario sections that the names in the entry refer to."""
    whom: ClassVar[Any] = None
    """Type annotation for the fault's target, such as `app-1` in `crash: app-1`. None if the value of the fault's main
    key is not a target."""
    some_of: ClassVar[tuple[str, ...]] = ()
    """Keys of which an entry must give at least one; empty if there is no such rule."""
    rules: ClassVar[Rules] = ({"required": ["at"]},)
    also: ClassVar[Mapping[str, str]] = {"duration": "for", "every": "repeat"}

    at: DurationOrZero | None = declare_optional("when it starts", "40s")
    for_: Duration | None = declare_optional("how long it lasts", "20s", left_out="until the end", alias="for")
    repeat: Duration | None = declare_optional(
        "for planned work: the time from one start to the next", "7d", left_out="it happens once"
    )

    @classmethod
    def __pydantic_init_subclass__(cls, **kwargs: Any) -> None:
        super().__pydantic_init_subclass__(**kwargs)
        if "kind" in cls.__dict__:
            FAULT_FORMS[cls.kind] = cls

    def problems(self) -> Iterator[InputProblem]:
        if self.at is None:
            yield InputProblem((), "the key at is missing; write e.g. at: 40s")

    @property
    def when(self) -> When:
        assert self.at is not None
        return Once(self.at, self.for_)

    @classmethod
    def drawn(cls, dice: ChaosRandomSource, places: CandidateTargets) -> dict[str, Any] | None:
        """Return the settings of a randomly generated fault of this kind, without its timing, or None if `chaos` cannot
        generate this kind in this system."""
        return None

    @abstractmethod
    def strikes(self, cause: str, system: FaultTargetIndex) -> list[ResolvedFault]:
        """Resolve the `failures` entry named `cause` into the faults to inject. Raises MistakeError or
        MistakesError."""


class RandomFaultForm(FaultForm):
    """Form of a fault that occurs on a schedule (`at`), at random (`mtbf` and `mttr`), or as recorded (`outages`)."""

    rules: ClassVar[Rules] = (
        exactly_one_key_set_rule((("at",), ("for", "repeat")), (("mtbf", "mttr"), ()), (("outages",), ())),
    )

    mtbf: MeanInterval | None = declare_optional(
        "the time from the end of one episode to the next; a plain time is the mean of an exponential distribution",
        "exponential(10min)",
    )
    mttr: PositiveDistribution | None = declare_optional(
        "how long an episode lasts: a constant time, or a distribution", "exponential(30s)"
    )
    outages: OutagesField | None = declare_optional(
        "a file of recorded outages, instead of `mtbf` and `mttr`", "outages.csv"
    )

    def problems(self) -> Iterator[InputProblem]:
        yield from self._timing_problems() if self.outages is None else self._conflicts_with_outages()
        if self.some_of and not self.model_fields_set.intersection(self.some_of):
            examples = ", or ".join(f"{key}: {example_value(type(self), key)}" for key in self.some_of)
            yield InputProblem((), f"the key {listed(self.some_of, 'or')} is missing; write e.g. {examples}")

    @property
    def _schedule_keys(self) -> tuple[tuple[str, float | None], ...]:
        return ("at", self.at), ("for", self.for_), ("repeat", self.repeat)

    def _conflicts_with_outages(self) -> Iterator[InputProblem]:
        for key, value in (*self._schedule_keys, ("mtbf", self.mtbf), ("mttr", self.mttr)):
            if value is not None:
                text = f"got {key} with outages; must be one of the two, since the file gives the times; remove {key}"
                yield InputProblem((key,), text)

    def _timing_problems(self) -> Iterator[InputProblem]:
        random = listed(key for key in ("mtbf", "mttr") if key in self.model_fields_set)
        if not random and self.at is None:
            distributions = "mtbf: exponential(10min) and mttr: exponential(30s)"
            yield InputProblem((), f"the key at is missing; write e.g. at: 40s, or for a random fault {distributions}")
        for key, value in self._schedule_keys:
            if random and value is not None:
                yield InputProblem((key,), f"got {key} with {random}; must be one of the two; {SCHEDULES}")
        if random in ("mtbf", "mttr"):
            key = "mttr" if random == "mtbf" else "mtbf"
            yield InputProblem(
                (), f"the key {key} is missing beside {random}; write e.g. {key}: {example_value(type(self), key)}"
            )

    @property
    def when(self) -> When:
        if self.at is not None:
            return Once(self.at, self.for_)
        if self.outages is not None:
            return self.outages.placeholder
        assert self.mtbf is not None
        assert self.mttr is not None
        return Renewal(self.mtbf, self.mttr)


class TargetsForm(RandomFaultForm):
    """Form of a fault with one or more targets. Random faults hit them independently, except for `common_cause`."""

    common_cause: Probability | None = declare_optional(
        "the share of each target's failures that affect all targets at once", "10%"
    )

    @property
    def targets(self) -> tuple[Any, ...]:
        named: tuple[Any, ...] = getattr(self, self.kind)
        return named

    def problems(self) -> Iterator[InputProblem]:
        yield from super().problems()
        if self.common_cause is None:
            return
        if self.outages is not None:
            text = (
                "got common_cause with outages; must be one of the two, since the file says which targets fail together"
            )
            yield InputProblem(("common_cause",), f"{text}; remove common_cause")
            return
        text = ""
        if self.common_cause == 0.0:
            text = "the targets fail independently at 0%; remove it, or write e.g. common_cause: 10%"
        elif self.mtbf is None and self.at is not None:
            text = (
                "a fault scheduled with at: already affects all targets together; remove it, "
                "or write mtbf and mttr instead"
            )
        if text:
            yield InputProblem(("common_cause",), text, is_idle=True)

    def strikes(self, cause: str, system: FaultTargetIndex) -> list[ResolvedFault]:
        """Return one fault per target. With several targets, each fault's name includes its target."""
        faults = self._distinct_faults(cause, system)
        if len(faults) > 1:
            faults = [(where, replace(fault, name=f"{cause} ({fault.target})")) for where, fault in faults]
        found = [self._resolve(where, fault, system) for where, fault in faults]
        if self.common_cause is None or len(found) == 1:
            return found
        parts = split_common_cause([strike.fault for strike in found], cause, self.common_cause)
        return list(_with_locations(found, parts))

    def _distinct_faults(self, cause: str, system: FaultTargetIndex) -> list[tuple[Location, Fault]]:
        """Return the fault of each target with its location. Groups may share members, as two services share nodes, but
        a target that is written twice is an error."""
        faults: dict[tuple[str, str], tuple[Location, Fault]] = {}
        written: set[tuple[str, str]] = set()
        errors: list[InputProblem] = []
        for position, target in enumerate(self.targets):
            where = (self.kind, position) if len(self.targets) > 1 else (self.kind,)
            try:
                with inside(*where):
                    for part in self._parts(target, system):
                        fault = self.fault(part, system, cause)
                        key = fault.target_kind, fault.target
                        if part == target and key in written:
                            label = fault.target if fault.target_kind in ("node", "instance") else fault.subject
                            raise MistakeError(f"got {label} a second time; must be distinct targets; remove one")
                        written |= {key} if part == target else set()
                        faults.setdefault(key, (where, fault))
            except MistakesError as error:
                errors += error.found
        if errors:
            raise MistakesError(errors)
        return list(faults.values())

    def _parts(self, target: Any, system: FaultTargetIndex) -> list[Any]:
        """Return the targets for which a written target stands, such as the instances or the shards of a service."""
        return [target]

    def _resolve(self, where: Location, fault: Fault, system: FaultTargetIndex) -> ResolvedFault:
        """Check whether the fault has any effect. A cluster's leader is checked like any of its members."""
        effective = fault
        if isinstance(fault, AtLeader):
            members = () if fault.part is None else system.cluster(LeaderName(fault.component))[1]
            if reason := missing_role_reason(fault.component, fault.role, members):
                return ResolvedFault(where, fault, reason)
            assert fault.part is not None
            effective = fault.part
        unfelt = self.unfelt(effective, system)
        return ResolvedFault(where, fault, unfelt or self.idle(effective, system), not unfelt)

    @abstractmethod
    def fault(self, target: Any, system: FaultTargetIndex, cause: str) -> Fault:
        """Return the fault for one target. Raises MistakeError or MistakesError."""

    def unfelt(self, fault: Fault, system: FaultTargetIndex) -> str:
        """Return a message if the target lacks the resource that the fault affects, else an empty string."""
        return ""

    def idle(self, fault: Fault, system: FaultTargetIndex) -> str:
        """Return why the fault has no effect (by default: nothing runs on its nodes), or an empty string."""
        if fault.instances or not fault.nodes or any(node in system.occupied for node in fault.nodes):
            return ""
        return f"nothing runs on {fault.target}; name another {fault.target_kind}, or remove it"


def fault[Kind: type[Fault]](kind: str, base: Any, meaning: str = "", example: str = "") -> Callable[[Kind], Kind]:
    """Register a dataclass as a kind of fault. `base` is the form for its type of target; `example` is such a target.

    If the class defines `drawn`, `unfelt(system)`, `idle(system)` or `some_of`, they override those of the form.
    """

    def register(cls: Kind) -> Kind:
        own: dict[str, Any] = {name: getattr(cls, name) for name in ("drawn", "some_of") if hasattr(cls, name)}
        own |= {name: staticmethod(getattr(cls, name)) for name in ("unfelt", "idle") if hasattr(cls, name)}
        keys = {kind: (base.whom, require(meaning, example))} if example else {}
        keys |= form_fields_from_dataclass(cls)
        rare = getattr(cls, "_rare_keys", ())
        written = ", ".join(f"{key}: {info.examples[0]}" for key, (_, info) in keys.items() if key not in rare)

        def made(
            self: FaultForm, target_kind: str, target: str, system: FaultTargetIndex, cause: str, **more: Any
        ) -> Fault:
            more |= {rule.attribute: getattr(self, key) for key, rule in parameters_of(cls).items()}
            return cls(cause, cause, target_kind, target, self.when, **more)  # type: ignore[arg-type]

        own |= {"kind": kind, "example": f"{{at: 40s, {written}, for: 20s}}", "made": made}
        own |= {"rules": (*base.rules, at_least_one_key_rule(*own["some_of"]))} if "some_of" in own else {}
        form = make_form_subclass(
            keys, f"{cls.__name__}Form", base, own | {"__module__": cls.__module__, "__doc__": cls.__doc__}
        )
        setattr(sys.modules[cls.__module__], form.__name__, form)  # where pickle looks for it
        return cls

    return register


def _with_locations(strikes: Sequence[ResolvedFault], faults: Sequence[Fault]) -> Iterator[ResolvedFault]:
    """Pair each fault of a common-cause split with its key path for error messages: the path of its target or, for the
    shared fault, of the key that names the fault's kind."""
    by_target = {strike.fault.target: strike for strike in strikes}
    for fault in faults:
        strike = by_target.get(fault.target)
        yield ResolvedFault(strikes[0].where[:1], fault) if strike is None else strike._replace(fault=fault)


def _read_fault(value: Any, info: ValidationInfo) -> FaultForm:
    if not isinstance(value, Mapping):
        raise MistakeError(f"got {show(value)}; must be {SHAPE}")
    if not any(key in FAULT_FORMS for key in value):
        rename_keys(value, dict.fromkeys(FAULT_FORMS, ()))
    named = [key for key in value if key in FAULT_FORMS and value[key] is not None] or [
        key for key in value if key in FAULT_FORMS
    ]
    if not named:
        raise MistakesError([_missing_kind_problem(value)])
    if len(named) > 1:
        raise MistakeError(f"got {listed(named)} in one fault; must be one kind of fault; write an entry for each")
    return validate_form(FAULT_FORMS[named[0]], value, info.context)


def _missing_kind_problem(value: Mapping[str, Any]) -> InputProblem:
    """Return the error for an entry whose kind of fault is missing or misspelled."""
    kinds = list(FAULT_FORMS)
    keys = {key for form in FAULT_FORMS.values() for key in fields_by_key(form)}
    if "spike" in value:
        example = "arrivals: {spike: {base: 400/s, peak: 2k/s, at: 1min, for: 10s}}"
        text = f"a load spike is not a fault; write {example} in traffic"
        return InputProblem(("spike",), text)
    for key in value:
        if key not in keys and (meant := suggestion(str(key), kinds)):
            return InputProblem((key,), f"unknown key {show(key)}; allowed here: {', '.join(kinds)}{meant}")
    return InputProblem(
        (), f"the kind of fault is missing; must have one of the keys {listed(kinds, 'or')}; write e.g. crash: app-2"
    )


_FAULT = shared_schema("Fault", lambda: any_of(*(form.schema_part() for form in FAULT_FORMS.values())))
Faults = Annotated[FaultForm, *custom_parser_metadata(_read_fault, _FAULT)]
"""One entry of the section `failures`."""
