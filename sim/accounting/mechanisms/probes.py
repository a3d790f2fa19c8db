"""The load that health checks put on the services that they probe."""

from collections.abc import Iterator

from sim.accounting.account import Account
from sim.accounting.holders import declared_time_s
from sim.accounting.measured import MeasuredResource
from sim.accounting.registry import mechanism
from sim.accounting.resource import SOURCE_OF_LOAD, Relaxation, Resource, pressure
from sim.engine.observed.run import CALLS
from sim.model.steps.cpu import Cpu

NOTABLE_CPU_SHARE = 0.25
"""The share of a service's CPU time from which its probes are a candidate."""


def _requests(account: Account, endpoint: str) -> int:
    scopes = (run.scope_of.get(("endpoint", endpoint)) for run in account.runs)
    return sum(scope.total.offered for scope in scopes if scope)


@mechanism("expensive health checks")
def probe_load(account: Account) -> Iterator[Resource]:
    """Yield the endpoints that only probes call, and that take much of the CPU time of a busy service."""
    calls = [scope.call for scope in account.runs[0].scopes if scope.kind in CALLS]
    probed = {str(call.to) for call in calls if call.caller.probe} - {str(edge.to) for edge in account.edges}
    for name, service, written in account.written_services():
        if "endpoints" not in written or not (priority := SOURCE_OF_LOAD * pressure(account.cpu[name])):
            continue
        cpu_s = {one.name: declared_time_s(one.steps, (Cpu,)) for one in service.endpoints}
        used_s = {endpoint: time_s * _requests(account, f"{name}.{endpoint}") for endpoint, time_s in cpu_s.items()}
        total_s = sum(used_s.values())
        for endpoint, time_s in used_s.items():
            if f"{name}.{endpoint}" in probed and time_s > NOTABLE_CPU_SHARE * total_s:
                changes = {f"services.{name}.endpoints.{endpoint}": [{"cpu": "100us"}]}
                yield MeasuredResource((name,), [Relaxation("a trivial health endpoint", changes)], priority, endpoint)
