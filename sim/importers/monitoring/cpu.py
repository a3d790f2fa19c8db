"""Attribute CPU counters to services, and count the cores of the machine.

Sources: cAdvisor (`container_cpu_usage_seconds_total`, `machine_cpu_cores`), node_exporter, process-exporter 0.8,
redis_exporter, the OpenTelemetry Collector's kubeletstats receiver, and Prometheus's "Default port allocations".
"""

import re
from collections import defaultdict
from collections.abc import Mapping, Sequence
from dataclasses import replace

from sim.core.words import service_name_stem
from sim.importers.known import Basis, Fact, SystemPart
from sim.importers.monitoring import families
from sim.importers.monitoring.counting import Scrape, SeriesIncrease
from sim.systems.stores import STORES, Store

_EXPORTED_PRODUCTS = re.compile(
    "|".join([".*exporter.*|mysqld?|mariadb|mongo(db)?|nginx|haproxy", *(kind.images for kind in families.EXPORTED)])
)
"""Jobs whose `process_cpu_seconds_total` is that of an exporter, because the server itself has no such metric."""
_EXPORTER_PORTS = (":9104", ":9113", *(f":{kind.exporter_port}" for kind in families.EXPORTED))
"""The default ports of the exporters for MySQL, nginx and the stores."""


def without_exporters(scrape: Scrape) -> Scrape:
    """Return the scrape without the CPU time of exporters, which would be mistaken for that of the servers they
    monitor."""
    exporters = {
        families.scrape_target(series.labels) for series in scrape.series if families.EXPORTER.fullmatch(series.name)
    }
    kept = [
        series
        for series in scrape.series
        if series.name != families.PROCESS_CPU or families.scrape_target(series.labels) not in exporters
    ]
    return replace(scrape, series=kept or scrape.series)


def by_service(rows: Sequence[SeriesIncrease], parts: Sequence[SystemPart]) -> dict[str, list[SeriesIncrease]]:
    """Group the CPU counters of one metric family by the service that used the CPU. `parts` are the known services."""
    workloads: dict[str, list[SeriesIncrease]] = defaultdict(list)
    for row in rows:
        name = families.workload_of(row.metric.family, row.labels)
        if name is not None and not _is_exporter(name, row) and not _is_waiting(row):
            workloads[name].append(row)
    containers = {name for name, counters in workloads.items() if _is_compose_container(counters[0].labels)}
    projects = {re.split("[-_]", name)[0] for name in containers}
    stems = {service_name_stem(alias) for part in parts for alias in (part.name, *part.also)}
    found: dict[str, list[SeriesIncrease]] = defaultdict(list)
    for name, counters in workloads.items():
        service = (
            (name if service_name_stem(name) in stems else "")
            or _by_suffix(name, parts if name in containers else [])
            or _by_product(name, parts)
        )
        if not service and name in containers and len(containers) > 1 and len(projects) == 1:
            service = re.split("[-_]", name, maxsplit=1)[-1]
        found[service or name] += counters
    return found


def _is_exporter(name: str, row: SeriesIncrease) -> bool:
    if row.metric.family != families.PROCESS_CPU:
        return False
    return bool(_EXPORTED_PRODUCTS.fullmatch(name.lower())) or row.labels.get("instance", "").endswith(_EXPORTER_PORTS)


def _is_waiting(row: SeriesIncrease) -> bool:
    """Return whether the counter is OpenTelemetry's time of waiting for I/O, during which no core is busy."""
    return families.first_label(row.labels, families.CPU_MODE) in ("wait", "iowait", "idle")


def _is_compose_container(labels: Mapping[str, str]) -> bool:
    """Return whether only a container name of the form `PROJECT-SERVICE-1` identifies the workload."""
    name = families.first_label(labels, ("container_name", "name"))
    is_labelled = families.COMPOSE in labels or families.first_label(labels, families.POD)
    return not is_labelled and bool(re.fullmatch(r".+[-_].+[-_][0-9]+", name))


def _by_suffix(name: str, parts: Sequence[SystemPart]) -> str:
    matches = [part.name for part in parts if name.endswith((f"-{part.name}", f"_{part.name}"))]
    return max(matches, key=len, default="")


def _by_product(name: str, parts: Sequence[SystemPart]) -> str:
    """Return the only store that runs the executable `name`, as `db` for the process group `postgres`."""
    kinds = {key for key, kind in STORES.items() if issubclass(kind, Store) and re.fullmatch(kind.images, name)}
    stores = [part.name for part in parts if part.store and kinds & part.store.value.keys()]
    return stores[0] if len(stores) == 1 else ""


def machine_cores(scrapes: Sequence[Scrape]) -> Fact | None:
    """Return the number of logical cores, if the metrics describe exactly one machine."""
    found: list[Fact] = []
    for metric in families.MACHINE_CORES:
        machines: dict[tuple[str, ...], set[str]] = defaultdict(set)
        for scrape in scrapes:
            booted = "".join(f"{series.last:.0f}" for series in scrape.series if series.name == families.BOOT_TIME)
            for series in (series for series in scrape.series if series.name == metric):
                named = families.first_label(series.labels, families.MACHINE)
                cores = machines[(named,) if named else (scrape.stem, booted)]
                if metric == families.MACHINE_CORES[0]:
                    cores.update(map(str, range(int(min(series.last, 1 << 14)))))
                elif "cpu" in series.labels:
                    cores.add(series.labels["cpu"])
                if cores:
                    found.append(Fact(len(cores), f"{scrape.where}: {metric}", Basis.OBSERVED))
        if len(machines) > 1:
            return None
    return max(found, key=lambda fact: fact.value, default=None)
