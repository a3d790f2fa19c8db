"""The jobs that consumers lose when they are stopped on purpose, such as by an autoscaler or a rollout."""

from collections import defaultdict
from collections.abc import Iterable
from typing import NamedTuple

from sim.core.names import BacklogName
from sim.engine.observed.journal import KILLED
from sim.engine.observed.outline import ServiceOutline
from sim.engine.observed.run import Run

KILLED_JOBS = "killed_job_share"
"""The name of this harm among the concerns, and in `Blame.how`."""


class KilledJobs(NamedTuple):
    """The jobs of one consumer in one run."""

    service: str
    killed: int
    started: int
    """A job that is delivered again counts again."""
    stops_s: tuple[float, ...]
    """The times at which stopped instances ended."""

    @property
    def share(self) -> float:
        return self.killed / self.started


def killed_jobs(run: Run, services: Iterable[ServiceOutline]) -> list[KilledJobs]:
    """Return the consumers that lost jobs in a stop, the one with the largest share first."""
    consumers = [service for service in services if service.consumes] if run.logged("stopping") else []
    found = (_of_consumer(run, service) for service in consumers)
    return sorted((one for one in found if one.killed), key=lambda one: -one.share)


def killed_job_share(run: Run, services: Iterable[ServiceOutline]) -> float:
    """Return the largest share of its jobs that any consumer lost in stops."""
    return next((one.share for one in killed_jobs(run, services)), 0.0)


def _of_consumer(run: Run, service: ServiceOutline) -> KilledJobs:
    stops_s, crashed = _ends_of_instances(run, set(service.all_instances))
    # An instance has one count of killed requests. If it has also crashed, only the kubelet's count tells them apart.
    killed = sum(run.scope("instance", name).total.outcomes["killed"] for name in stops_s.keys() - crashed)
    killed += sum(line.number for line in run.logged(KILLED) if line.subject in crashed)
    brokers = {BacklogName.parse(backlog).queue.service for backlog in service.consumes}
    calls = (scope.call for scope in run.scopes if scope.kind == "call")
    handlers = {str(call.to) for call in calls if call.caller.client in brokers and call.to.service == service.name}
    jobs = [run.scope("endpoint", name).total for name in handlers]
    return KilledJobs(
        service.name,
        min(killed, sum(counts.outcomes["killed"] for counts in jobs)),  # the rest were requests or probes
        sum(counts.offered for counts in jobs),
        tuple(time_s for times_s in stops_s.values() for time_s in times_s),
    )


def _ends_of_instances(run: Run, instances: set[str]) -> tuple[dict[str, list[float]], set[str]]:
    """Return the times at which each instance ended after it was told to stop, and the instances that crashed."""
    stopping, crashed, stops_s = set[str](), set[str](), defaultdict[str, list[float]](list)
    for line in (line for line in run.journal if line.component == "truth" and line.subject in instances):
        if line.event == "stopping":
            stopping.add(line.subject)
        elif line.event in ("off", "down") and line.subject in stopping:
            stopping.remove(line.subject)
            stops_s[line.subject].append(line.time_s)
        elif line.event == "down":
            crashed.add(line.subject)
    return stops_s, crashed
