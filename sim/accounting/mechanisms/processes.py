"""The limited resources and the waits that processes have named."""

from collections.abc import Iterator, Sequence
from statistics import fmean

from sim.accounting.account import Account
from sim.accounting.measured import MeasuredResource
from sim.accounting.mechanisms.machines import more_instances
from sim.accounting.registry import mechanism
from sim.accounting.resource import CONTENDED, POSSIBLE, Relaxation, Resource
from sim.accounting.settings import change_parameters
from sim.core.station_kinds import PROCESS_RESOURCE
from sim.engine.observed.resources import NamedResource, named_resources
from sim.experiment.selection.levels import waiting_tasks
from sim.model.steps.process import PROCESSES

LARGER = 4


@mechanism("resource of a process", stations=[PROCESS_RESOURCE])
def process_resources(account: Account) -> Iterator[Resource]:
    for resource, instances in named_resources(account.runs).items():
        name = resource.service
        if name not in account.services or not (waiting_s := _waiting_s(account, resource, instances)):
            continue
        delay, label = (
            min(waiting_s / (account.service_latency_s(name) or waiting_s), 1.0),
            f"{resource.name} in {name}",
        )
        if resource.kind != PROCESS_RESOURCE:
            yield MeasuredResource((name,), [], POSSIBLE * delay, label, waiting_s=waiting_s)
            continue
        busy = account.during_harm(PROCESS_RESOURCE, [resource.gauge_name(instance) for instance in instances])
        remedies = [more_instances(account, name, factor) for factor in (2, 4) if name in account.form.services]
        relaxations = list(_larger(account, resource))
        yield MeasuredResource((name,), relaxations, CONTENDED * delay, label, busy, waiting_s, remedies=remedies)


def _waiting_s(account: Account, resource: NamedResource, instances: Sequence[str]) -> float:
    """Return the mean wait per request to the service, by Little's law."""
    runs = [run for run in account.runs if run.measured_s > 0.0]
    rates = [run.scope("service", resource.service).cohort.offered / run.measured_s for run in runs]
    waiting = sum(one.mean(waiting_tasks(one.run, resource, instances)) for one in account._machines.activities)
    return waiting / fmean(rates) if any(rates) else 0.0


def _larger(account: Account, resource: NamedResource) -> Iterator[Relaxation]:
    """Yield a larger capacity, if a parameter of the process sets it."""
    form = account.form.services.get(resource.service)
    if form and form.process and (rule := PROCESSES[form.process.name].parameters.get(resource.parameter)):
        capacity = LARGER * form.process.params.get(resource.parameter, rule.default)
        key = f"services.{resource.service}.process"
        changes = change_parameters(key, form.given["process"], {resource.parameter: capacity})
        yield Relaxation(f"{resource.parameter}: {capacity:,} in {resource.service}", changes)
