"""A service that is full at the file's own load, also with all instances that its autoscaler may start."""

from __future__ import annotations

import math
from collections import Counter
from collections.abc import Iterator

from sim.answer.linting.figures import P99
from sim.answer.linting.rule import Fix, LintSuspicion, rule
from sim.answer.linting.system import LintedSystem
from sim.answer.linting.trials import as_written
from sim.core.numbers import write
from sim.model import Service

FULL, AIM = 0.95, 0.7


@rule
def overload(system: LintedSystem) -> Iterator[LintSuspicion]:
    """Of several services on full nodes, the one that computes most."""
    told: set[str] = set()
    work = Counter({of.name: _cores(system, of) for of in system.active_services if of.name in system.busiest})
    for name, _ in work.most_common():
        station = system.busiest[name]
        if FULL <= station.peak_utilization < math.inf and station.name not in told:
            told.add(station.name)
            yield _suspicion(system, system.services[name], station.peak_utilization)


def _cores(system: LintedSystem, service: Service) -> float:
    loads = (system.endpoints[f"{service.name}.{endpoint.name}"] for endpoint in service.endpoints)
    return sum(of.rate_per_s * of.cpu_s for of in loads)


def _suspicion(system: LintedSystem, service: Service, peak: float) -> LintSuspicion:
    name, form, key = service.name, system.form.services[service.name], f"services.{service.name}"
    count = math.ceil(service.most * peak / AIM)
    changes = system.within(f"{key}.autoscale", max=count) if form.autoscale else {f"{key}.instances": str(count)}
    cures = [Fix(f"{'up to ' * bool(form.autoscale)}{count:,} instances", changes)]
    if form.nodes:
        nodes = {f"nodes.{of}.count": str(math.ceil(system.form.nodes[of].count * peak / AIM)) for of in form.nodes}
        cures.append(Fix(f"{cures[0].text} on more nodes", changes | nodes))
    full = f"{name} is full" + " at the peak of the traffic" * (system.utilization(name) < FULL)
    return LintSuspicion(
        name,
        f"The autoscaler of {name} ends at {service.most:,}, which is too few" if form.autoscale else full,
        f"At the highest load of the file, it is asked for {write(peak, 'share', 2)} of what it can do.",
        system.line(f"{key}.autoscale" if form.autoscale else f"{key}.instances"),
        (as_written(system), as_written(system, P99)),
        tuple(cures),
        system.share(name),
        is_symptom=True,
    )
