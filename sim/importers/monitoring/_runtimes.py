"""Identify the runtime of a service by the gauges that its metrics library exports by default."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence

from sim.importers.monitoring import families
from sim.importers.monitoring.series import MetricSeries


def runtime_gauges(series: Sequence[MetricSeries]) -> dict[str, str]:
    """Return the name of the runtime gauge of each service. Exporters and proxies, which report on other programs, and
    services with gauges of several runtimes are left out."""
    gauges = defaultdict[str, set[str]](set)
    foreign = {name for name in {entry.name for entry in series} if families.reports_on_others(name)}
    reporters = {families.scrape_target(entry.labels) for entry in series if entry.name in foreign}
    for entry in series:
        if entry.name in families.RUNTIME_GAUGES and families.scrape_target(entry.labels) not in reporters:
            gauges[families.service_of(entry.labels)].add(entry.name)
    return {service: min(names) for service, names in gauges.items() if common_language(names)}


def runtime_label(labels: Mapping[str, str], gauges: Mapping[str, str]) -> dict[str, str]:
    """Return the label that marks a series with the runtime gauge of its service, if there is one."""
    return {families.RUNTIME: gauge} if gauges and (gauge := gauges.get(families.service_of(labels))) else {}


def common_language(gauges: Iterable[str]) -> str:
    """Return the language of these runtime gauges, or "" if they disagree."""
    languages = {families.RUNTIME_GAUGES[name] for name in gauges}
    return languages.pop() if len(languages) == 1 else ""
