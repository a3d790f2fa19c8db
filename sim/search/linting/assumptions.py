"""The unmeasured assumptions behind a lint finding, taken from the sections `origins:` and `unknowns:`."""

from dataclasses import dataclass

from sim.core.words import listed, truncate_names
from sim.scenario.variants.patch import read_overrides
from sim.scenario.variants.unknowns import Unknown, overridden_keys
from sim.search.linting.rule import LintSuspicion
from sim.search.system import LintedSystem

HANDLER_KEYS = ("steps", "endpoints", "cpu", "io")
INDEPENDENT_OF_SPEED = ("single_replica", "pre_stop", "no_timeout")
"""Rules whose trials cause harm regardless of how fast the services are."""


@dataclass(frozen=True, slots=True)
class FindingAssumptions:
    """The guesses behind a lint finding: services with assumed handlers, traffic classes with an assumed rate, and the
    relevant uncertain parameters."""

    handlers: tuple[str, ...] = ()
    traffic: tuple[str, ...] = ()
    unknowns: tuple[Unknown, ...] = ()

    @property
    def is_mostly_guessed(self) -> bool:
        """Return whether the simulated figures say more about the assumptions than about the real system."""
        return bool(self.handlers or self.traffic)

    @property
    def dotted_keys(self) -> list[str]:
        """Return the dotted keys of all assumptions."""
        guessed = [*(f"services.{name}" for name in self.handlers), *(f"traffic.{name}" for name in self.traffic)]
        return [*guessed, *(unknown.key for unknown in self.unknowns)]

    @property
    def describe_guesses(self) -> str:
        """Return "the guessed calls and work of web and the assumed traffic of users", or an empty text."""
        parts = [f"the guessed calls and work of {listed(truncate_names(self.handlers, 4))}"] if self.handlers else []
        parts += [f"the assumed traffic of {listed(truncate_names(self.traffic, 4))}"] if self.traffic else []
        return ", and ".join(parts)

    @property
    def sentence(self) -> str:
        """Return the caveat that is printed with a lint finding that rests on guesses, or "" if nothing was assumed."""
        if self.is_mostly_guessed:
            return f"Not proven: this rests on {self.describe_guesses}."
        if self.unknowns:
            topics = list(dict.fromkeys(unknown.about or unknown.key for unknown in self.unknowns))
            return f"Simulated with the most plausible values; not known: {listed(truncate_names(topics, 3))}."
        return ""


def assumptions_behind_suspicion(system: LintedSystem, suspicion: LintSuspicion | None = None) -> FindingAssumptions:
    """Return the guessed inputs on the request paths through the service or call that a lint rule suspects. Without a
    `suspicion`, return those of the whole scenario."""
    if not system.scenario.origins and not system.scenario.unknowns_in(system.variant):
        return FindingAssumptions()
    subjects = [name for name in (suspicion.subject.split(" → ") if suspicion else ()) if name in system.services]
    subjects = subjects or list(system.services)
    behind = {name for subject in subjects[-1:] if suspicion for name in system.service_and_dependencies(subject)}
    calls = system.calls_leading_to(*subjects)
    callers = {*subjects, *(call.caller for call in calls if not call.is_source)}
    sources = sorted({call.caller for call in calls if call.is_source})
    services = [name for name in system.form.services if name in callers or name in behind]
    handlers = [name for name in services if any(is_assumed(system, f"services.{name}", key) for key in HANDLER_KEYS)]
    traffic = [name for name in sources if is_assumed(system, f"traffic.{name}", "arrivals")]
    unknowns = system.scenario.unknowns_in(system.variant)
    if suspicion is not None:
        others = set(system.services) - behind - set(subjects)
        unknowns = tuple(unknown for unknown in unknowns if not others.intersection(unknown.key.split(".")[1:2]))
        unknowns = () if suspicion.rule in INDEPENDENT_OF_SPEED else unknowns
    return FindingAssumptions(tuple(handlers), tuple(traffic), unknowns)


def is_assumed(system: LintedSystem, entry: str, field: str) -> bool:
    """Return whether the file has this field and any part of it is assumed. A value given by `--set` is not."""
    key, origins = f"{entry}.{field}", system.scenario.origins
    given = set(overridden_keys(read_overrides(system.scenario.overrides)))
    if system.value_in_file(key) is None or given & {entry, key}:
        return False
    parts = [origins.lookup(key), *(origin for below, origin in origins.items() if below.startswith(f"{key}."))]
    return any(origin is not None and origin.basis == "assumed" for origin in parts)
