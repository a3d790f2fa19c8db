"""Tables of availability, for the summary and for notebooks."""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import replace

from sim.answer.budget.wording import IN_RUNS
from sim.core.grid import TextTable
from sim.core.numbers import MISSING, format_estimate, format_quantity
from sim.core.units import format_duration
from sim.core.words import listed
from sim.experiment import Results
from sim.experiment.metrics.availability import AvailabilityReport, availability_reports
from sim.experiment.metrics.downtime import DOWN_BELOW
from sim.experiment.selection.budgets import has_long_run

SERVICES_SHOWN = 8
"""Maximum number of services with downtime that get a row; the rest are counted in the caption."""
CAUSES_SHOWN = 2


def has_availability_data(results: Results) -> bool:
    """Return whether availability is worth reporting: a fault occurred, or an objective is declared."""
    objectives = (source.slo_availability for model in results.models.values() for source in model.sources)
    return any(run.faults for run in results.runs) or any(objective is not None for objective in objectives)


def availability_grids(results: Results) -> tuple[list[TextTable], list[str]]:
    """Return the table of availability with its footnotes; empty without a fault or an objective."""
    if not has_availability_data(results):
        return [], []
    found = availability_reports(results)
    grids = [_availability_grid(results, found)]
    sentences = [downtime_definition_sentence(results), *_table_footnotes(found)]
    return grids, sentences


def downtime_definition_sentence(results: Results) -> str:
    """Return the footnote that defines downtime in these tables."""
    lengths = {model.run.window_s for model in results.models.values()}
    window = f"a window of {format_duration(min(lengths))}" if len(lengths) == 1 else "a window (run.window)"
    return (
        f"Down: {window} in which more than {100 * (1 - DOWN_BELOW):g} % of the finished requests failed or were late; "
        "times are accurate to one window."
    )


def _availability_grid(results: Results, found: Sequence[AvailabilityReport]) -> TextTable:
    sources = [report for report in found if report.kind == "source"]
    services = sorted(
        (report for report in found if report.kind == "service" and report.downtimes),
        key=lambda report: report.availability.value,
    )
    shown = [*sources, *services[:SERVICES_SHOWN]]
    several = len(results.variants) > 1
    budgets = any(report.objective is not None for report in shown)
    columns = {
        "variant": (lambda report: report.variant) if several else None,
        "of": lambda report: report.name if report.kind == "source" else f"service {report.name}",
        "availability": lambda report: format_estimate(report.availability, "share"),
        "nines": lambda report: format_estimate(report.nines),
        "budget used": (lambda report: format_estimate(report.budget_used, "share")) if budgets else None,
        f"worst burn rate in {_burn_window(shown)}": (lambda report: format_estimate(report.worst_burn_rate))
        if budgets
        else None,
        "downtimes": lambda report: format_quantity(report.downtimes / report.replications),
        "MTTR": lambda report: format_estimate(report.mttr_s, "time"),
        "MTBF": lambda report: format_estimate(report.mtbf_s, "time"),
        "during": _format_causes,
    }
    scope = f" {IN_RUNS}" if any(has_long_run(results, variant) for variant in results.variants) else ""
    title = f"Availability{scope}: good requests, and downtimes per replication"
    grid = TextTable.of(
        title, sorted(shown, key=lambda report: results.variants.index(report.variant)), columns, names=1 + several
    )
    hidden = len(services) - SERVICES_SHOWN
    return replace(grid, caption=f"and {hidden} more services that were down") if hidden > 0 else grid


def _burn_window(found: Iterable[AvailabilityReport]) -> str:
    lengths = [report.burn_window_s for report in found]
    return format_duration(float(f"{max(lengths):.3g}"))


def _format_causes(account: AvailabilityReport) -> str:
    if not account.causes:
        return MISSING
    ranked = sorted(account.causes, key=lambda cause: -account.causes[cause])
    more = len(ranked) - CAUSES_SHOWN
    return ", ".join(ranked[:CAUSES_SHOWN]) + (f" and {more} more" if more > 0 else "")


def _table_footnotes(found: Sequence[AvailabilityReport]) -> list[str]:
    """Return footnotes about missing or partial numbers, each once, with the classes and services that it concerns."""
    concerned: dict[str, dict[str, list[str]]] = {}
    for report in found:
        if report.kind == "source" or report.downtimes:
            scheduled = [f"MTBF: {report.mtbf_s.reason}"] if report.downtimes and report.mtbf_s.reason else []
            for text in (*report.notes, *scheduled):
                concerned.setdefault(text, {}).setdefault(report.name, []).append(report.variant)
    variants = {report.variant for report in found}
    return [f"{', '.join(_qualified_names(names, len(variants)))}: {text}." for text, names in concerned.items()]


def _qualified_names(variants_by_name: Mapping[str, Sequence[str]], all_variants: int) -> Iterator[str]:
    """Yield each name, with its variants unless all variants are concerned."""
    for name, variants in variants_by_name.items():
        distinct = list(dict.fromkeys(variants))
        yield name if len(distinct) == all_variants else f"{name} of {listed(distinct)}"
