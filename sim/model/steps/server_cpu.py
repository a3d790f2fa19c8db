"""`server_cpu`: a call that states its own CPU time at the server, such as one expensive query.

The call's edge enters the callee's handler through a copy of its steps up to the CPU burst, and then jumps into the
original. Everything else about the endpoint, including its statistics, is shared with the other calls.
"""

from collections.abc import Sequence
from dataclasses import dataclass, field, fields, replace
from typing import Any, NamedTuple

from sim.core.distributions import Distribution
from sim.model import CallPolicy, Model
from sim.model.forms.fields import declare_optional
from sim.model.steps import cpu
from sim.model.steps.cpu import Cpu
from sim.model.steps.items import PerItem
from sim.model.steps.program import StepProgramBuilder
from sim.model.steps.step import EndpointName, Step, calls_in


class CallCost(NamedTuple):
    """The CPU work of a call at its server, and the core-seconds that each item of the caller's batch adds."""

    work: Distribution
    each_s: float


@dataclass(frozen=True, slots=True)
class CostedPolicy(CallPolicy):
    """The policy of a call with `server_cpu`."""

    server_cpu: Distribution = field(kw_only=True)
    """The CPU work of each attempt in core-seconds at speed 1, after the callee's `cpu_scale` and `core_contention`."""
    each_s: float = field(kw_only=True)
    cost_key: int = field(kw_only=True)
    """A number from 1 that is equal for the calls of a model with equal `server_cpu`."""


def server_cpu_field() -> Any:
    """Declare the key `server_cpu` of a step."""
    return declare_optional(
        "the CPU time of this call at the server, such as that of one query", "40ms", left_out="the endpoint's own"
    )


def costed_policy(policy: CallPolicy, cost: CallCost, key: int) -> CostedPolicy:
    """Return a policy whose calls have this cost at the server."""
    inherited = {one.name: getattr(policy, one.name) for one in fields(CallPolicy)}
    return CostedPolicy(**inherited, server_cpu=cost.work, each_s=cost.each_s, cost_key=key)


def server_cpu_of(policy: CallPolicy) -> Distribution | None:
    """Return the CPU work that a call states, or None if the endpoint's own applies."""
    return policy.server_cpu if isinstance(policy, CostedPolicy) else None


def cost_key(policy: CallPolicy) -> int:
    """Return a key that is equal for calls with the same `server_cpu`, and 0 for calls without one."""
    return policy.cost_key if isinstance(policy, CostedPolicy) else 0


def stated_costs(model: Model) -> dict[EndpointName, dict[int, CallCost]]:
    """Return the different values of `server_cpu` with which each endpoint is called, by their `cost_key`."""
    found: dict[EndpointName, dict[int, CallCost]] = {}
    for call in (call for service in model.services for call in calls_in(service.steps)):
        for one in (call, *(call.policy.mirror.parts if call.policy.mirror else ())):
            if isinstance(policy := one.policy, CostedPolicy):
                cost = CallCost(policy.server_cpu, policy.each_s)
                found.setdefault((one.service, one.endpoint), {})[policy.cost_key] = cost
    return found


def burst_position(steps: Sequence[Step]) -> int | None:
    """Return the index of the step that `server_cpu` replaces in a handler, or None if it has no CPU burst."""
    return next((number for number, step in enumerate(steps) if isinstance(step, Cpu)), None)


def steps_with_cpu(steps: Sequence[Any], work: Distribution, each_s: float = 0.0) -> tuple[Step, ...]:
    """Return a handler with `work` as its CPU burst. A handler without a burst gets one at its start."""
    for_items = [PerItem(each_s, is_cpu=True)] if each_s else []
    if (position := burst_position(steps)) is None:
        return Cpu(work), *for_items, *steps
    return *steps[:position], replace(steps[position], work=work), *for_items, *steps[position + 1 :]


def emit_entry(program: StepProgramBuilder, endpoint: str, steps: Sequence[Step], entry: int, cost: CallCost) -> int:
    """Emit the rows by which calls with a cost enter a handler that starts at row `entry`, and return the first."""
    position, rest = burst_position(steps), entry
    if position is not None:
        rest = 1 + next(row for row in range(entry, len(program.rows)) if program.rows[row]["kind"] == cpu.CODE)
    copied = steps_with_cpu(steps, *cost)[: (position or 0) + (2 if cost.each_s else 1)]
    return program.emit_handler(endpoint, copied, _back_to=rest)
