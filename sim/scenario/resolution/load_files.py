"""Warnings about the files from which a scenario's load and outages come."""

from collections.abc import Iterator

from sim.core.long_durations import format_rounded_duration
from sim.core.numbers import format_configured_duration, format_rate
from sim.core.traffic import Trace
from sim.core.traffic.rate_tables.rate_table import RateTable
from sim.model import Model
from sim.scenario.notes import Caveat
from sim.scenario.sections.document import ScenarioForm
from sim.systems.failures.form import RandomFaultForm

IDLE_SHARE = 0.01
"""The share of a run that may lie after the end of a rate table without a warning."""
MISSED_PEAK = 1.5
"""The factor by which a table's peak must exceed the highest rate in the run for a warning."""


def load_file_caveats(model: Model) -> Iterator[Caveat]:
    """Yield the warnings about a model's traces and rate tables."""
    for source in model.sources:
        if isinstance(source.arrivals, Trace | RateTable):
            yield from (Caveat(text, "", advice) for text, advice in source.arrivals.warnings)
        if isinstance(source.arrivals, RateTable):
            yield from _coverage_caveats(source.name, source.arrivals, model.run.duration_s)


def outage_file_caveats(form: ScenarioForm, model: Model) -> Iterator[Caveat]:
    """Yield the warnings about the files of outages."""
    for failure in form.failures.values():
        if not isinstance(failure, RandomFaultForm) or (record := failure.outages) is None:
            continue
        yield from (Caveat(text, "", advice) for text, advice in record.warnings)
        if record.length_s < model.run.duration_s and not (record.is_length_given or record.is_resampled):
            text = f"the outages in {record.origin} repeat every {format_rounded_duration(record.length_s)}"
            yield Caveat(text, "", "If the record covers a longer time, write that as its length")


def _coverage_caveats(source: str, table: RateTable, duration_s: float) -> Iterator[Caveat]:
    end_s, peak = float(table.starts_s[-1]), int(table.rates_per_s.argmax())
    if end_s < (1.0 - IDLE_SHARE) * duration_s:
        text = f"the rate table of {source} ends after {format_configured_duration(end_s)}, and sends nothing later"
        yield Caveat(text, "", "Shorten run.duration, or the load and the utilization include that idle time")
    elif table.rates_per_s[peak] > MISSED_PEAK * table.rates_per_s[table.starts_s < duration_s].max():
        rate, time = format_rate(table.rates_per_s[peak]), format_configured_duration(float(table.starts_s[peak]))
        text = f"the run ends before the rate table of {source} reaches its peak of {rate} after {time}"
        yield Caveat(text, "", "To include it, raise run.duration or the table's skip")
