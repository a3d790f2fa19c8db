"""Build an initial scenario from a load test alone: one service represents the whole system."""

import math
from collections.abc import Sequence

import numpy as np

from sim.core.units import format_duration, format_rate, format_share
from sim.importers.calibration.evidence import LoadTestEvidence, typical_latency_s
from sim.importers.loadtests.rate_limits import admitted_load
from sim.importers.loadtests.stage import Stage
from sim.model.forms.parameters import as_identifier

NOTE = (
    "The scenario is a single service fitted to the load test alone. It can answer questions about load, but not about "
    "the parts of the system; give traces, metrics or your own scenario for those."
)
_UNTESTED = """\
unknowns:
  services.system.cpu_scale: {pessimistic: 200%, about: the CPU time of the system}
  services.system.cpu_share: {pessimistic: 100%, optimistic: 0%, about: whether the system computes or waits}

"""
_NORMAL_QUANTILES = {0.9: 1.282, 0.95: 1.645, 0.99: 2.326}


def single_service_scenario(name: str, stages: Sequence[Stage]) -> str:
    """Return a scenario file with one service whose capacity and idle latency are roughly those of the stages."""
    bound_s = min(filter(None, (stage.median_bound_s for stage in stages)), default=math.inf)
    stages = list(map(admitted_load, stages))
    evidence = LoadTestEvidence(stages)
    carried_per_s = evidence.carried_per_s or max(stage.rate_per_s or 1.0 for stage in stages)
    is_driven = evidence.is_near_saturation or evidence.may_be_saturated
    capacity_per_s = evidence.capacity_per_s or carried_per_s * (1.1 if is_driven else 2.0)
    fastest = min(stages, key=lambda stage: typical_latency_s(stage) or math.inf)
    latency_s = fastest.mean_s or typical_latency_s(fastest) or min(bound_s, 1.0 / capacity_per_s)
    # Queueing on one core would explain latency up to 1 / (capacity - rate). The rest is waiting.
    load_per_s = min(fastest.throughput_per_s or fastest.rate_per_s or capacity_per_s, 0.7 * capacity_per_s)
    cpu_s = min(1.0 / capacity_per_s, latency_s / (1.0 + 0.3 * load_per_s * latency_s))
    cpu_s = 1.0 / capacity_per_s if evidence.capacity_per_s else cpu_s
    io_s = max(latency_s - cpu_s / (1.0 - 0.7 * load_per_s * cpu_s), 0.03 * latency_s)
    variation = _coefficient_of_variation(fastest)
    rate_per_s = min(carried_per_s, 0.7 * capacity_per_s)
    duration_s = float(np.clip(30_000 / rate_per_s, 20.0, 300.0))
    errors = evidence.background_errors or 0.0
    failures = f"      - fail: {format_share(errors, 2)}\n" if errors >= 0.001 else ""
    return f"""\
# Written by dsim fit from a load test alone: one service stands for the whole system.
# Its core and its steps reproduce the measured figures. They do not describe the real architecture.
scenario: {as_identifier(name) or "fitted"}

run: {{duration: {format_duration(duration_s, 2)}, warmup: {format_duration(duration_s / 10.0, 2)}}}

services:
  system:
    cores: 1
    scheduler: none
    steps:
      - cpu: {{lognormal: {{mean: {format_duration(cpu_s, 3)}, cv: {variation:.2g}}}}}   # the bottleneck
      - io: {{lognormal: {{mean: {format_duration(io_s, 3)}, cv: {variation:.2g}}}}}   # all other time
{failures}
traffic:
  users: {{to: system, arrivals: poisson({format_rate(rate_per_s, 3)})}}

{"" if evidence.is_near_saturation else _UNTESTED}origins:
  services.system: assumed
"""


def _coefficient_of_variation(stage: Stage) -> float:
    """Return the coefficient of variation of a lognormal distribution that has the tail latency of this load-test
    stage."""
    median_s = stage.quantiles_s.get(0.5)
    tails = [(q, value) for q, value in stage.quantiles_s.items() if q in _NORMAL_QUANTILES and value > 0.0]
    if not median_s or not tails:
        return 0.5
    sigma = float(np.mean([math.log(value / median_s) / _NORMAL_QUANTILES[q] for q, value in tails]))
    return float(np.clip(math.sqrt(math.expm1(min(sigma, 2.0) ** 2)), 0.05, 2.0))
