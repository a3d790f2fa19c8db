"""Identify the runtime of a service by the gauges that its metrics library exports by default."""

from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence

from sim.importers.monitoring import families
from sim.importers.monitoring.series import MetricSeries

Gauges = dict[tuple[str, str], str]
"""The name of the runtime gauge, by service and instance."""


def runtime_gauges(series: Sequence[MetricSeries]) -> Gauges:
    """Return the runtime gauge of each process. Exporters and proxies, which report on other programs, and
    processes with gauges of several runtimes are left out."""
    gauges = defaultdict[tuple[str, str], set[str]](set)
    foreign = {name for name in {entry.name for entry in series} if families.reports_on_others(name)}
    reporters = {families.scrape_target(entry.labels) for entry in series if entry.name in foreign}
    for entry in series:
        if entry.name in families.RUNTIME_GAUGES and families.scrape_target(entry.labels) not in reporters:
            gauges[_process(entry.labels)].add(entry.name)
    return {process: min(names) for process, names in gauges.items() if common_language(names)}


def runtime_label(labels: Mapping[str, str], gauges: Gauges) -> dict[str, str]:
    """Return the label that marks a series with the runtime gauge of its process, if there is one."""
    return {families.RUNTIME: gauge} if gauges and (gauge := gauges.get(_process(labels))) else {}


def common_language(gauges: Iterable[str]) -> str:
    """Return the language of these runtime gauges, or "" if they disagree."""
    languages = {families.RUNTIME_GAUGES[name] for name in gauges}
    return languages.pop() if len(languages) == 1 else ""


def _process(labels: Mapping[str, str]) -> tuple[str, str]:
    return families.service_of(labels), labels.get("instance", "")
