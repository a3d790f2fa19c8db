"""`chaos`: random faults from a weighted mix, reproducible from a seed.

As in chaos engineering (Basiri et al., Chaos Engineering, IEEE Software 33(3), 2016) and in Jepsen's nemeses: a stream
of faults of several kinds, each with a start and an end. They are generated when the scenario is loaded, so a run sees
only ordinary faults, which can be listed, saved as entries of `failures` and replayed without `chaos`.

The kind, target and duration of fault number n depend only on the seed and n; so do the intervals between faults.
"""

from collections.abc import Mapping
from typing import Annotated, Any, NamedTuple

from sim.core.errors import InputProblem
from sim.core.units import format_duration
from sim.model.forms import Form, MistakeError, MistakesError, inside, show, suggestion
from sim.model.forms.base import unknown, validate_form
from sim.model.forms.declared import PositiveDistribution
from sim.model.forms.fields import Seed, custom_parser_metadata, declare_optional, read_number, require
from sim.model.forms.schemas import WEIGHT, any_of, choices_schema, shared_schema, some_keys_schema
from sim.systems.failures.form import FAULT_FORMS, FaultForm, ResolvedFault
from sim.systems.failures.overlaps import DowntimeSchedule
from sim.systems.failures.random_draws import CandidateTargets, ChaosRandomSource, sample_stream
from sim.systems.failures.system import FaultTargetIndex, Group, LeaderName
from sim.systems.failures.targets import GroupField

MIXES: dict[str, dict[str, float]] = {
    "everything": {
        "crash": 3.0,
        "restart": 2.0,
        "outage": 1.0,
        "pause": 2.0,
        "slow": 2.0,
        "partition": 2.0,
        "loss": 1.0,
        "latency": 1.0,
    },
    "fail_stop": {"crash": 3.0, "restart": 2.0, "outage": 1.0},
    "gray": {"pause": 2.0, "slow": 2.0, "latency": 1.0, "loss": 1.0},
    "network": {"partition": 2.0, "loss": 1.0, "latency": 1.0, "link_down": 1.0, "link_slow": 1.0, "dns_outage": 1.0},
}
"""Predefined fault mixes: the weight of each kind of fault, by mix name."""
MAX_TRIES = 20
"""Maximum number of random targets tried for one fault before it is skipped."""
NO_TARGET = "there is no possible target for {}; remove it"
MAX_FAULTS = 10_000


class FaultMix(NamedTuple):
    """Weights of the kinds of faults. `name` is empty if the scenario gives its own weights."""

    name: str
    weights: Mapping[str, float]


class GeneratedFault(NamedTuple):
    """A randomly generated fault: its name, its equivalent `failures` entry, and the faults that this resolves to."""

    name: str
    entry: Mapping[str, Any]
    strikes: tuple[ResolvedFault, ...]


def random_fault_kinds() -> list[str]:
    """Return the kinds of faults that `chaos` can generate."""
    return [kind for kind, form in FAULT_FORMS.items() if "drawn" in form.__dict__]


def _read_mix(value: Any) -> FaultMix:
    if isinstance(value, str):
        if value not in MIXES:
            raise MistakeError(unknown("mix", value, MIXES, "or weights of kinds of faults"))
        return FaultMix(value, MIXES[value])
    if not isinstance(value, Mapping) or not value:
        raise MistakeError(
            f"got {show(value)}; must be a named mix ({', '.join(MIXES)}), or a weight for each kind of fault"
        )
    weights = {}
    for kind, weight in value.items():
        if kind not in random_fault_kinds():
            allowed = ", ".join(random_fault_kinds())
            text = f"got {show(kind)}, which is not a kind of fault that chaos can generate; must be among {allowed}"
            raise MistakesError([InputProblem((kind,), text + suggestion(str(kind), random_fault_kinds()))])
        with inside(kind):
            try:
                weights[kind] = read_number(weight)
            except MistakeError as error:
                raise MistakeError(f"{error.text}; write e.g. {kind}: 3") from None
    return FaultMix("", weights)


_MIX = shared_schema(
    "FaultMix", lambda: any_of(choices_schema(*MIXES), some_keys_schema(dict.fromkeys(random_fault_kinds(), WEIGHT)))
)
MixField = Annotated[FaultMix, *custom_parser_metadata(_read_mix, _MIX)]


class ChaosForm(Form):
    shape = "a mapping such as {mix: everything, every: exponential(30s), lasting: exponential(5s), seed: 7}"

    mix: MixField = declare_optional(
        "which kinds of faults occur, and how often each does", "{crash: 3, pause: 1}", "everything"
    )
    every: PositiveDistribution = require(
        "the distribution of the time from the start of one fault to the start of the next", "exponential(30s)"
    )
    lasting: PositiveDistribution = require("a distribution: how long each lasts", "exponential(5s)")
    seed: Seed | None = declare_optional("the seed of the random faults", 7, left_out="`run.seed`")
    targets: GroupField | None = declare_optional(
        "a group of nodes or locations; faults target only those nodes and what runs on them",
        "{nodes: app}",
        left_out="everywhere",
    )

    def draw(
        self, seed: int, duration_s: float, system: FaultTargetIndex, before: DowntimeSchedule
    ) -> list[GeneratedFault]:
        """Generate the faults of a run. A fault that earlier ones, or those in `before`, make ineffective is redrawn.

        Raises MistakeError or MistakesError.
        """
        expected = duration_s / self.every.mean()
        if expected > MAX_FAULTS:
            with inside("every"):
                text = f"makes about {expected:,.0f} faults in a run of {format_duration(duration_s)}"
                raise MistakeError(f"{text}; must make at most {MAX_FAULTS:,}")
        places = self._target_candidates(system)
        impossible = self.kinds_without_targets(seed, system)
        weights = {kind: weight for kind, weight in self.mix.weights.items() if kind not in impossible}
        if not weights and self.mix.name:
            with inside("mix"):
                raise MistakeError(
                    f"got {self.mix.name}, but none of its fault kinds applies to this scenario; write another mix"
                )
        if not weights:
            raise MistakesError([InputProblem(("mix", kind), NO_TARGET.format(kind)) for kind in impossible])
        times = sample_stream(self.every, seed, "every")
        lengths = sample_stream(self.lasting, seed, "lasting")
        found: list[GeneratedFault] = []
        at_s = next(times)
        number = 0
        while round(at_s, 3) < duration_s:
            for_s = max(next(lengths), 1e-3)
            when = {"at": format_duration(round(at_s, 3)), "for": format_duration(round(for_s, 3))}
            if drawn := _generate_fault(number, seed, weights, when, places, before):
                found.append(drawn)
            number, at_s = number + 1, at_s + next(times)
        return found

    def kinds_without_targets(self, seed: int, system: FaultTargetIndex) -> list[str]:
        """Return the kinds of faults in the mix that have no possible target in `system`."""
        places = self._target_candidates(system)
        return [
            kind
            for kind in self.mix.weights
            if FAULT_FORMS[kind].drawn(ChaosRandomSource(seed, "possible"), places) is None
        ]

    def _target_candidates(self, system: FaultTargetIndex) -> CandidateTargets:
        return CandidateTargets(
            system, frozenset(system.nodes) if self.targets is None else _target_nodes(self.targets, system)
        )


def _target_nodes(group: Group, system: FaultTargetIndex) -> frozenset[str]:
    with inside("targets"):
        if role := next((name for name in group if isinstance(name, LeaderName)), None):
            raise MistakeError(f"got {role}, but chaos chooses its targets before the run; write it under failures")
        nodes = system.members(group) & frozenset(system.nodes)
        if not nodes & system.occupied:
            raise MistakeError("got locations where nothing runs; must have nodes with instances")
    return nodes


def _generate_fault(
    number: int,
    seed: int,
    weights: Mapping[str, float],
    when: Mapping[str, str],
    places: CandidateTargets,
    dead: DowntimeSchedule,
) -> GeneratedFault | None:
    """Generate fault number `number`, or return None if no try finds a target on which it has an effect."""
    kind = ChaosRandomSource(seed, "kind", number).choice(list(weights), list(weights.values()))
    name = f"chaos {number + 1}, {kind}"
    dice = ChaosRandomSource(seed, "where", number)
    for _ in range(MAX_TRIES):
        keys = FAULT_FORMS[kind].drawn(dice, places)
        assert keys is not None
        entry = {"at": when["at"], **keys, "for": when["for"]}
        form: FaultForm = validate_form(FAULT_FORMS[kind], entry, {})
        strikes = form.strikes(name, places.system)
        if any(strike.idle for strike in strikes):
            continue
        if any(dead.why_ineffective(strike.fault) for strike in strikes):
            continue
        for strike in strikes:
            dead.add(strike.fault)
        return GeneratedFault(name, entry, tuple(strikes))
    return None
