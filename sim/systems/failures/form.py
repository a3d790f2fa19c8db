"""The human side of faults: when one strikes, and how an entry of `failures` is read.

A kind is a dataclass under `@fault`: its fields that `needed` and `setting` make are its keys. A kind that reads its
entry in a way of its own subclasses a form instead, in which the key that names the kind is a field.
"""

from __future__ import annotations

import sys
from abc import ABC, abstractmethod
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import replace
from typing import Annotated, Any, ClassVar, NamedTuple, TypeVar

from pydantic import ValidationInfo

from sim.core.parameters import parameters_of
from sim.core.words import listed
from sim.model import Fault, Once, Renewal, When
from sim.model.forms import Form, MistakeError, MistakesError, inside, show, suggestion
from sim.model.forms.base import InputProblem, Location, example_of, keys_of, read_as, rename_keys
from sim.model.forms.declared import PositiveDistribution
from sim.model.forms.fields import (
    Duration,
    DurationOrZero,
    Probability,
    declare,
    fields_of,
    form_with,
    read_by,
    require,
)
from sim.model.forms.schemas import Rules, any_of, one_key_set_of, shared_schema, some_of
from sim.systems.failures.common_cause import split
from sim.systems.failures.leader import AtLeader
from sim.systems.failures.random_draws import Dice, Places
from sim.systems.failures.system import System

FAULT_FORMS: dict[str, type[FaultForm]] = {}
"""By the key that names the kind."""
ON_THE_NETWORK = (("nodes",), ("services",), ("traffic",), ("network",))
"""The `needs` of faults that strike messages."""
SCHEDULES = "keep at and for on a schedule, or mtbf and mttr at random"
SHAPE = "a mapping such as {at: 40s, crash: app-2, for: 20s}"
_Kind = TypeVar("_Kind", bound=type[Fault])


class Strike(NamedTuple):
    """A fault as it comes from an entry: the place inside the entry that names what it strikes, and, where it would
    change nothing, why."""

    where: Location
    fault: Fault
    idle: str = ""
    is_felt: bool = True
    """Can the target feel it? Without a disk there is nothing to slow down."""


class FaultForm(Form, ABC):
    """Base of the human forms of faults, here of one that strikes on a schedule only."""

    kind: ClassVar[str]
    example: ClassVar[str]
    needs: ClassVar[tuple[Location, ...]] = (("nodes",), ("services",), ("registry",), ("stores",))
    """Sections that its names refer to."""
    whom: ClassVar[Any] = None
    """The type of the key that names the kind, where that says whom the fault strikes."""
    some_of: ClassVar[tuple[str, ...]] = ()
    """Keys of which an entry has to give at least one, if there are any."""
    rules: ClassVar[Rules] = ({"required": ["at"]},)
    also: ClassVar[Mapping[str, str]] = {"duration": "for"}

    at: DurationOrZero | None = declare("when it strikes", "40s")
    for_: Duration | None = declare("how long it lasts", "20s", left_out="until the end", alias="for")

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
    def drawn(cls, dice: Dice, places: Places) -> dict[str, Any] | None:
        """The keys of one at random, but for its time; None where it cannot strike, or is never drawn."""
        return None

    @abstractmethod
    def strikes(self, cause: str, system: System) -> list[Strike]:
        """What comes of an entry called `cause`. Raises MistakeError or MistakesError."""


class RandomFaultForm(FaultForm):
    """Strikes on a schedule or at random."""

    rules: ClassVar[Rules] = (one_key_set_of((("at",), ("for",)), (("mtbf", "mttr"), ())),)

    mtbf: PositiveDistribution | None = declare(
        "a distribution: from the end of one episode to the next", "exponential(10min)"
    )
    mttr: PositiveDistribution | None = declare("a distribution: how long an episode lasts", "exponential(30s)")

    def problems(self) -> Iterator[InputProblem]:
        random = listed(key for key in ("mtbf", "mttr") if key in self.model_fields_set)
        if not random and self.at is None:
            laws = "mtbf: exponential(10min) and mttr: exponential(30s)"
            yield InputProblem((), f"the key at is missing; write e.g. at: 40s, or for a fault at random {laws}")
        for key, value in (("at", self.at), ("for", self.for_)):
            if random and value is not None:
                yield InputProblem((key,), f"got {key} beside {random}; must be one of both; {SCHEDULES}")
        if random in ("mtbf", "mttr"):
            key = "mttr" if random == "mtbf" else "mtbf"
            yield InputProblem(
                (), f"the key {key} is missing beside {random}; write e.g. {key}: {example_of(type(self), key)}"
            )
        if self.some_of and not self.model_fields_set.intersection(self.some_of):
            ways = ", or ".join(f"{key}: {example_of(type(self), key)}" for key in self.some_of)
            yield InputProblem((), f"the key {listed(self.some_of, 'or')} is missing; write e.g. {ways}")

    @property
    def when(self) -> When:
        if self.at is not None:
            return Once(self.at, self.for_)
        assert self.mtbf is not None
        assert self.mttr is not None
        return Renewal(self.mtbf, self.mttr)


class TargetsForm(RandomFaultForm):
    """Strikes each of its targets, of which there may be several; at random independently, but for a shared cause."""

    common_cause: Probability | None = declare(
        "the share of each target's failures that strike all targets at once", "10%"
    )

    @property
    def targets(self) -> tuple[Any, ...]:
        named: tuple[Any, ...] = getattr(self, self.kind)
        return named

    def problems(self) -> Iterator[InputProblem]:
        yield from super().problems()
        if self.common_cause is None:
            return
        text = ""
        if self.common_cause == 0.0:
            text = "the targets fail independently at 0%; remove it, or write e.g. common_cause: 10%"
        elif self.mtbf is None and self.at is not None:
            text = "at hits all targets together anyway; remove it, or write mtbf and mttr instead"
        elif len(self.targets) < 2:
            text = f"there is only one target; write {self.kind}: as a list, or remove it"
        if text:
            yield InputProblem(("common_cause",), text, is_idle=True)

    def strikes(self, cause: str, system: System) -> list[Strike]:
        """One for each target; with several, each has the target in its name."""
        several = len(self.targets) > 1
        found: list[Strike] = []
        mistakes: list[InputProblem] = []
        seen: set[tuple[str, str]] = set()
        for position, target in enumerate(self.targets):
            where = (self.kind, position) if several else (self.kind,)
            try:
                with inside(*where):
                    fault = self.fault(target, system, cause)
                    if (fault.target_kind, fault.target) in seen:
                        what = fault.target if fault.target_kind in ("node", "instance") else fault.subject
                        raise MistakeError(f"got {what} a second time; must be different ones; remove one")
            except MistakesError as error:
                mistakes += error.found
                continue
            seen.add((fault.target_kind, fault.target))
            fault = replace(fault, name=f"{cause} ({fault.target})") if several else fault
            found.append(self._strike(where, fault, system))
        if mistakes:
            raise MistakesError(mistakes)
        if self.common_cause is None:
            return found
        parts = split([strike.fault for strike in found], cause, self.common_cause)
        return list(_placed(found, parts))

    def _strike(self, where: Location, fault: Fault, system: System) -> Strike:
        """The leader of a cluster feels it as one of its members would."""
        struck = fault
        if isinstance(fault, AtLeader):
            if fault.part is None:
                return Strike(
                    where, fault, f"{fault.component} has no leader; remove it, or use a registry that has one"
                )
            struck = fault.part
        unfelt = self.unfelt(struck, system)
        return Strike(where, fault, unfelt or self.idle(struck, system), not unfelt)

    @abstractmethod
    def fault(self, target: Any, system: System, cause: str) -> Fault:
        """The machine form for one target. Raises MistakeError or MistakesError."""

    def unfelt(self, fault: Fault, system: System) -> str:
        """Why a target has nothing that such a fault could strike, if that is so."""
        return ""

    def idle(self, fault: Fault, system: System) -> str:
        """Why a fault changes nothing, or nothing: here, that nothing runs on its nodes."""
        if fault.instances or not fault.nodes or any(node in system.occupied for node in fault.nodes):
            return ""
        return f"nothing runs on {fault.target}; name another {fault.target_kind}, or remove it"


def fault(kind: str, base: Any, meaning: str = "", example: str = "") -> Callable[[_Kind], _Kind]:
    """Makes a dataclass a kind of fault. `base` is the form for what it strikes, `example` is such a target.

    Where the class has `drawn`, `unfelt(system)`, `idle(system)` or `some_of`, they stand for those of the form.
    """

    def register(cls: _Kind) -> _Kind:
        own: dict[str, Any] = {name: getattr(cls, name) for name in ("drawn", "some_of") if hasattr(cls, name)}
        own |= {name: staticmethod(getattr(cls, name)) for name in ("unfelt", "idle") if hasattr(cls, name)}
        keys = {kind: (base.whom, require(meaning, example))} if example else {}
        keys |= fields_of(cls)
        written = ", ".join(f"{key}: {info.examples[0]}" for key, (_, info) in keys.items())

        def made(self: FaultForm, target_kind: str, target: str, system: System, cause: str, **more: Any) -> Fault:
            more |= {rule.attribute: getattr(self, key) for key, rule in parameters_of(cls).items()}
            return cls(cause, cause, target_kind, target, self.when, **more)  # type: ignore[arg-type]

        own |= {"kind": kind, "example": f"{{at: 40s, {written}, for: 20s}}", "made": made}
        own |= {"rules": (*base.rules, some_of(*own["some_of"]))} if "some_of" in own else {}
        form = form_with(
            keys, f"{cls.__name__}Form", base, own | {"__module__": cls.__module__, "__doc__": cls.__doc__}
        )
        setattr(sys.modules[cls.__module__], form.__name__, form)  # where pickle looks for it
        return cls

    return register


def _placed(strikes: Sequence[Strike], faults: Sequence[Fault]) -> Iterator[Strike]:
    """Faults that came of splitting, each where its target is named; the shared one where the kind is."""
    by_target = {strike.fault.target: strike for strike in strikes}
    for fault in faults:
        strike = by_target.get(fault.target)
        yield Strike(strikes[0].where[:1], fault) if strike is None else strike._replace(fault=fault)


def _read_fault(value: Any, info: ValidationInfo) -> FaultForm:
    if not isinstance(value, Mapping):
        raise MistakeError(f"got {show(value)}; must be {SHAPE}")
    if not any(key in FAULT_FORMS for key in value):
        rename_keys(value, dict.fromkeys(FAULT_FORMS, ()))
    named = [key for key in value if key in FAULT_FORMS and value[key] is not None] or [
        key for key in value if key in FAULT_FORMS
    ]
    if not named:
        raise MistakesError([_without_kind(value)])
    if len(named) > 1:
        raise MistakeError(f"got {listed(named)} in one fault; must be one kind of fault; write an entry for each")
    return read_as(FAULT_FORMS[named[0]], value, info.context)


def _without_kind(value: Mapping[str, Any]) -> InputProblem:
    """What breaks is not said, or not understood."""
    kinds = list(FAULT_FORMS)
    keys = {key for form in FAULT_FORMS.values() for key in keys_of(form)}
    if "spike" in value:
        text = (
            "more load is no fault; write arrivals: {spike: {base: 400/s, peak: 2k/s, at: 1min, for: 10s}} in traffic"
        )
        return InputProblem(("spike",), text)
    for key in value:
        if key not in keys and (meant := suggestion(str(key), kinds)):
            return InputProblem((key,), f"unknown key {show(key)}; allowed here: {', '.join(kinds)}{meant}")
    return InputProblem(
        (), f"the kind of fault is missing; must have one of the keys {listed(kinds, 'or')}; write e.g. crash: app-2"
    )


_FAULT = shared_schema("Fault", lambda: any_of(*(form.schema_part() for form in FAULT_FORMS.values())))
Faults = Annotated[FaultForm, *read_by(_read_fault, _FAULT)]
"""One entry of the section `failures`."""
