"""The timers of registries and stores as one resource, and the measured times that they lead to."""

import math
from collections.abc import Callable, Collection, Mapping, Sequence
from dataclasses import replace
from statistics import fmean
from typing import Any

from sim.accounting.account import Account
from sim.accounting.resource import Changes, Relaxation, Resource
from sim.core.units import ascii_duration
from sim.core.words import listed
from sim.engine.observed.control_plane import Journal, read_journal
from sim.engine.observed.coordination import write_outages
from sim.engine.observed.discovery import terminations
from sim.model.forms.scalar import to_inline_yaml

FOREVER_S = 1e9
MOST_NAMED = 3


def round_duration(seconds: float, direction: Callable[[float], int] = round) -> str:
    """Return a duration with one significant digit, or whole minutes, as a person would configure it."""
    unit_s = 60.0 if seconds >= 100.0 else 10.0 ** math.floor(math.log10(max(seconds, 1e-12)) + 1e-9)
    return ascii_duration(unit_s * direction(round(seconds / unit_s, 6)), 6)


def setting_value(settings: Any, key: str) -> Any:
    return getattr(settings, settings.parameters[key].attribute or key)


def setting_text(settings: Any, key: str) -> str:
    """Return `lease: 90s`."""
    if isinstance(value := setting_value(settings, key), float):
        return f"{key}: {ascii_duration(value) if value < FOREVER_S else 'forever'}"
    return f"{key}: {to_inline_yaml(value)}" if isinstance(value, int | str) else key if value else f"no {key}"


def with_timers(
    resource: Resource, shorter: Mapping[str, Any], change: Callable[[Mapping[str, Any]], Changes]
) -> Resource:
    """Return a resource whose first relaxation sets the `shorter` values. Reruns can narrow them down."""

    def narrowed(keys: Sequence[str]) -> Resource:
        values = listed(f"{key}: {to_inline_yaml(shorter[key])}" for key in keys)
        faster = Relaxation(
            values if len(keys) <= MOST_NAMED else "shorter timers", change({key: shorter[key] for key in keys})
        )
        return replace(resource, relaxations=[faster])

    return replace(narrowed(list(shorter)), settings=list(shorter), narrowed=narrowed)


def _journals(account: Account) -> list[Journal]:
    return [read_journal(run, account.outline.instances, account.outline.sources) for run in account.runs]


def stale_instances(account: Account, services: Collection[str]) -> tuple[list[str], float]:
    """Return the dead instances of these services that clients still listed, and the mean time until none did."""
    ends = [end for journal in _journals(account) for end in terminations(journal) if end.service in services]
    times_s = [(end.instance, min(end.converge_all_s, end.until_s - end.at_s)) for end in ends if end.views]
    stale = [(name, time_s) for name, time_s in times_s if time_s > 0.0]
    return [name for name, _ in stale], fmean(time_s for _, time_s in stale) if stale else 0.0


def was_leaderless(account: Account, component: str) -> bool:
    """Return whether a replicated component stopped accepting writes in any run."""
    outages = (outage for journal in _journals(account) for outage in write_outages(journal))
    return any(outage.component == component and outage.start_s > 0.0 for outage in outages)
