"""Availability accounts and blast radii as tables, for the summary and for notebooks."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import replace

from sim.core.grid import Grid
from sim.core.numbers import MISSING, measured, write
from sim.core.units import format_duration
from sim.core.words import listed
from sim.experiment import Results
from sim.experiment.availability import AvailabilityReport, availability_reports
from sim.experiment.blast_radius import OVERLAPPED, Blast, blasts, impacts
from sim.experiment.downtime import DOWN_BELOW

SERVICES_SHOWN = 8
"""Services that were down; more are counted in the caption."""
BLASTS_SHOWN = 12
EPISODES_TOLD = 10_000
"""Above this the summary would take seconds for its blast radii."""
CAUSES_SHOWN = 2


def is_told(results: Results) -> bool:
    """Is there anything to account for: a fault that struck, or an objective?"""
    objectives = (source.slo_availability for model in results.models.values() for source in model.sources)
    return any(run.faults for run in results.runs) or any(of is not None for of in objectives)


def availability_grids(results: Results) -> tuple[list[Grid], list[str]]:
    """Accounts and, where faults struck, their blast radii; with what is to be known of them. Nothing where there is
    neither a fault nor an objective."""
    if not is_told(results):
        return [], []
    found = availability_reports(results)
    grids = [_accounts_grid(results, found)]
    sentences = [down_sentence(results), *_notes(found)]
    replications = {variant: len(results.of(variant)) for variant in results.variants}
    episodes = sum(len(run.faults) for run in results.runs) * len(results.sources)
    if episodes > EPISODES_TOLD:
        sentences.append(f"Blast radius: {episodes:,} episodes and classes; results.blast_radius() has them.")
    elif struck := blasts(impacts(results), replications):
        grids.append(_blasts_grid(results, struck))
        sentences += _overlapped(struck)
    return grids, sentences


def down_sentence(results: Results) -> str:
    """What counts as down in these tables."""
    lengths = {model.run.window_s for model in results.models.values()}
    window = f"a window of {format_duration(min(lengths))}" if len(lengths) == 1 else "a window (run.window)"
    return (
        f"Down: {window} in which more than {100 * (1 - DOWN_BELOW):g} % of the requests that ended were not good; "
        "times are known to a window."
    )


def _accounts_grid(results: Results, found: Sequence[AvailabilityReport]) -> Grid:
    sources = [of for of in found if of.kind == "source"]
    services = sorted(
        (of for of in found if of.kind == "service" and of.downtimes), key=lambda of: of.availability.value
    )
    shown = [*sources, *services[:SERVICES_SHOWN]]
    several = len(results.variants) > 1
    budgets = any(of.objective is not None for of in shown)
    columns = {
        "variant": (lambda of: of.variant) if several else None,
        "of": lambda of: of.name if of.kind == "source" else f"service {of.name}",
        "availability": lambda of: measured(of.availability, "share"),
        "nines": lambda of: measured(of.nines),
        "budget used": (lambda of: measured(of.budget_used, "share")) if budgets else None,
        f"worst burn rate in {_burn_window(shown)}": (lambda of: measured(of.worst_burn_rate)) if budgets else None,
        "downtimes": lambda of: write(of.downtimes / of.replications),
        "MTTR": lambda of: measured(of.mttr_s, "time"),
        "MTBF": lambda of: measured(of.mtbf_s, "time"),
        "during": _causes,
    }
    title = "Availability: good requests, and downtimes a replication"
    grid = Grid.of(title, sorted(shown, key=lambda of: results.variants.index(of.variant)), columns, names=1 + several)
    hidden = len(services) - SERVICES_SHOWN
    return replace(grid, caption=f"and {hidden} more services that were down") if hidden > 0 else grid


def _blasts_grid(results: Results, found: Sequence[Blast]) -> Grid:
    several = len(results.variants) > 1
    columns = {
        "variant": (lambda of: of.variant) if several else None,
        "fault": lambda of: of.cause,
        "requests of": lambda of: of.name,
        "episodes": lambda of: f"{of.episodes:,}",
        "failed": lambda of: measured(of.failed),
        "of all": lambda of: measured(of.failed_share, "share"),
        "lasts longer by": lambda of: measured(of.beyond_s, "time"),
        "not over": lambda of: f"{of.not_recovered:,}" if of.not_recovered else MISSING,
    }
    title = "Blast radius: what an episode of each fault cost, beyond the level before it"
    ranked = sorted(found, key=lambda of: (results.variants.index(of.variant), -of.failed.value))
    return Grid.of(title, ranked, columns, names=2 + several, most=BLASTS_SHOWN, more="more: results.blast_radius()")


def _overlapped(found: Sequence[Blast]) -> list[str]:
    """Faults whose failures cannot be told from those of others."""
    from sim.scenario.analysis import words

    causes = list(dict.fromkeys(of.cause for of in found if of.overlapping == of.episodes))
    return [f"Blast radius of {words.short_list(causes)}: {OVERLAPPED}."] if causes else []


def _burn_window(found: Iterable[AvailabilityReport]) -> str:
    lengths = [of.burn_window_s for of in found]
    return format_duration(float(f"{max(lengths):.3g}"))


def _causes(account: AvailabilityReport) -> str:
    if not account.causes:
        return MISSING
    ranked = sorted(account.causes, key=lambda cause: -account.causes[cause])
    more = len(ranked) - CAUSES_SHOWN
    return ", ".join(ranked[:CAUSES_SHOWN]) + (f" and {more} more" if more > 0 else "")


def _notes(found: Sequence[AvailabilityReport]) -> list[str]:
    """Why numbers are missing, and what they leave out; each once, with whom it concerns."""
    concerned: dict[str, dict[str, list[str]]] = {}
    for of in found:
        if of.kind == "source" or of.downtimes:
            scheduled = [f"MTBF: {of.mtbf_s.reason}"] if of.downtimes and of.mtbf_s.reason else []
            for text in (*of.notes, *scheduled):
                concerned.setdefault(text, {}).setdefault(of.name, []).append(of.variant)
    variants = {of.variant for of in found}
    return [f"{', '.join(_whose(names, len(variants)))}: {text}." for text, names in concerned.items()]


def _whose(variants_by_name: Mapping[str, Sequence[str]], all_variants: int) -> Iterator[str]:
    """Names, with their variants where it does not concern all."""
    for name, variants in variants_by_name.items():
        distinct = list(dict.fromkeys(variants))
        yield name if len(distinct) == all_variants else f"{name} of {listed(distinct)}"
