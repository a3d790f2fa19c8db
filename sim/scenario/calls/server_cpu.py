"""Resolve the key `server_cpu` of calls, and check that each callee has one CPU time that it can replace."""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace

from sim.core.distributions import Scaled
from sim.model import CallPolicy, Service
from sim.model.forms import Form
from sim.model.steps.batch import Batching
from sim.model.steps.behaviour import Behaviour
from sim.model.steps.call import Call
from sim.model.steps.cpu import Cpu
from sim.model.steps.hooked import Hooked
from sim.model.steps.process import RunProcess
from sim.model.steps.replicate import Replicate
from sim.model.steps.server_cpu import CallCost, burst_position, costed_policy
from sim.model.steps.step import EndpointName, Step, walk_steps
from sim.scenario.findings import Findings
from sim.scenario.sections.services import ServiceForm

OWN_ENDPOINT = "call an endpoint of its own that has this CPU time"


class ServerCpuResolver:
    """The calls of one variant that state their CPU time at the server.

    `contention` returns the factor by which `core_contention` lengthens the CPU steps of a service.
    """

    def __init__(self, forms: Mapping[str, ServiceForm], contention: Callable[[str], float]) -> None:
        self._forms, self.contention = forms, contention
        self._costs: list[CallCost] = []
        self._uses: list[tuple[Form, EndpointName]] = []

    def resolve(self, call: Call, cost: CallCost, form: Form) -> Call:
        """Return a call that has a cost at its server. Its mirrored copies are the same request, and have it too."""
        policy = call.policy
        self._uses += [(form, callee) for callee in (call.callee, *policy.mirrored_to)]
        if mirror := policy.mirror:
            policy = replace(policy, mirror=replace(mirror, policy=self._costed(mirror.policy, mirror.service, cost)))
        return replace(call, policy=self._costed(policy, call.service, cost))

    def _costed(self, policy: CallPolicy, service: str, cost: CallCost) -> CallPolicy:
        factor = self._forms[service].cpu_scale * self.contention(service) if service in self._forms else 1.0
        cost = cost if factor == 1.0 else CallCost(Scaled(cost.work, factor), cost.each_s * factor)
        if cost not in self._costs:
            self._costs.append(cost)
        return costed_policy(policy, cost, self._costs.index(cost) + 1)

    def check(self, services: Sequence[Service], findings: Findings) -> None:
        """Refuse the key where it has no clear meaning. Call this after all services and stores are resolved."""
        if len(findings) or findings.removed:  # a step with an error is missing from its handler
            return
        by_name = {service.name: service for service in services}
        for form, (name, endpoint) in self._uses:
            steps = next(one.steps for one in by_name[name].endpoints if one.name == endpoint)
            obstacle = self._service_obstacle if name in self._forms else _store_obstacle
            if text := obstacle(by_name[name], steps):
                findings.add(form, ("server_cpu",), f"cannot replace the CPU time of {name}.{endpoint}: {text}")

    def _service_obstacle(self, service: Service, steps: Sequence[Step]) -> str:
        """Return why an endpoint of a service has no single CPU time and what to do, or ""."""
        form, every = self._forms[service.name], list(walk_steps(steps))
        bursts, position = sum(isinstance(step, Cpu) for step in every), burst_position(steps)
        if service.version is not None:
            return f"a rollout gives it several versions; {OWN_ENDPOINT}"
        if form.cpu_share is not None or form.cpu_wait:
            return f"cpu_share or cpu_wait splits its steps into CPU time and a wait; {OWN_ENDPOINT}"
        if any(isinstance(step, RunProcess | Behaviour | Batching) for step in every):
            return f"its code or its batch decides how much it needs; {OWN_ENDPOINT}"
        if not bursts:
            return "it has no cpu step; add one, such as {cpu: 1ms}"
        if bursts > 1 or position is None:
            found = f"it has {bursts} cpu steps" if bursts > 1 else "its cpu step is inside another step"
            return f"{found}; must have exactly one, outside all other steps; {OWN_ENDPOINT}"
        if any(isinstance(step, Hooked) for step in walk_steps(steps[:position])):
            return "a plugin's step comes before its cpu step; put the cpu step first"
        return ""


def _store_obstacle(store: Service, steps: Sequence[Step]) -> str:
    """Return why an endpoint of a store has no single CPU time and what to do, or ""."""
    if store.broker is not None:
        return "it is a queue; set the broker's cpu, or put a cpu step into the consumer"
    if burst_position(steps) is None and not all(isinstance(step, Replicate) for step in steps):
        return "several of its servers work on each call; set the store's own CPU times, such as read_cpu"
    return ""
