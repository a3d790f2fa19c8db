"""Estimate a service's self time from its total latency, and split self time into CPU time and waiting."""

import math
from dataclasses import dataclass
from typing import Any

import numpy as np
from scipy import special

from sim.importers.fitting.writing.distributions import fit_distribution, format_duration
from sim.importers.fitting.writing.yaml_text import CommentedValue
from sim.importers.known import Basis, Fact, Keys, SystemFacts, SystemPart
from sim.importers.monitoring.latency import SHARES, SIZE, FixedRandom
from sim.model.forms.declared import DISTRIBUTION, read_parameterized

MIN_SELF_SHARE = 0.02
"""Minimum share of a latency that is self time, however long the calls take."""
ALL_CPU, NO_CPU = 0.95, 0.001
MAX_OUTSIDE = 0.6
"""Maximum CPU time that delays the response but lies outside the measured self time, as a share of that self time."""
MATCHED_QUANTILES = np.array([0.1, 0.3, 0.5, 0.5, 0.7, 0.9, 0.97, 0.99, 0.99])


def resample_sorted(sample_s: np.ndarray) -> np.ndarray:
    """Resample a sorted sample to `SIZE` evenly spaced quantiles."""
    return np.asarray(sample_s[(SHARES * len(sample_s)).astype(int)])


def deconvolve(whole_s: np.ndarray, part_s: np.ndarray) -> np.ndarray:
    """Return a sample that gives `whole_s` when added to independent draws of `part_s`.

    Its mean is the difference of the means, and its shape matches the quantiles best. All samples have `SIZE` values;
    `whole_s` and the result are sorted.
    """
    if not part_s.any():
        return whole_s
    mean_s = max(float(whole_s.mean() - part_s.mean()), MIN_SELF_SHARE * float(whole_s.mean()))
    z, at = special.ndtri(SHARES), (MATCHED_QUANTILES * SIZE).astype(int)
    apart_s = np.sort(np.maximum(whole_s - np.sort(part_s), 1e-3 * mean_s))
    shapes = [np.exp(sigma * z) for sigma in (0.0, 0.15, 0.3, 0.5, 0.75, 1.0, 1.25, 1.5)]
    shapes += [-np.log1p(-SHARES), *(base_s**power for base_s in (whole_s, apart_s) for power in (1.0, 1.15, 1.4))]
    mixed_s = FixedRandom().shuffled(np.sort(part_s))

    def miss(rest_s: np.ndarray) -> float:
        return float(np.sum(np.log(np.sort(rest_s + mixed_s)[at] / whole_s[at]) ** 2))

    return np.asarray(min((shape * mean_s / shape.mean() for shape in shapes), key=miss))


def remove_queueing_delay(self_s: np.ndarray, scale: float) -> np.ndarray:
    """Return times whose mean is `scale` times as large. Long times shrink most, since they are those that queued."""
    if scale >= 1.0 or not self_s.any():
        return self_s
    shaped_s = np.maximum(self_s, 1e-9) ** max(scale**0.6, 0.5)
    return np.asarray(shaped_s * scale * self_s.mean() / shaped_s.mean())


@dataclass(frozen=True)
class CpuSplit:
    """How the self time of an endpoint divides into CPU time and waiting."""

    cpu_share: float = 0.0
    why: str = ""
    """The evidence for the CPU share."""
    scale: float = 1.0
    """Factor by which the self time is stretched to include CPU time that is spent outside of it, such as in client
    libraries."""
    background_s: float = 0.0
    """CPU time for each request that does not delay the response."""

    @staticmethod
    def from_demand(cpu_s: float, self_s: float, why: str, *, is_parallel: bool = False) -> CpuSplit:
        """Distribute a CPU demand over an endpoint's time.

        CPU time beyond the self time is spent in client libraries and in the server's own code. Beyond `MAX_OUTSIDE`,
        it is background work such as garbage collection. In a parallel runtime, all of it is taken to run on other
        threads.
        """
        if cpu_s <= ALL_CPU * self_s:
            return CpuSplit(cpu_s / self_s, why)
        foreground_s = min(cpu_s, self_s if is_parallel else (1.0 + MAX_OUTSIDE) * self_s)
        return CpuSplit(1.0, why, foreground_s / max(self_s, 1e-9), cpu_s - foreground_s)

    def self_time_steps(self, self_s: np.ndarray, comment: str, scale_s: float = 0.0) -> list[CommentedValue]:
        """Return the steps for a sample of self times. `scale_s` is as for `fit_distribution`."""
        if self.cpu_share < NO_CPU:
            return [CommentedValue({"io": fit_distribution(self_s, scale_s)}, comment)]
        if self.cpu_share > ALL_CPU:
            return [
                CommentedValue(
                    {"cpu": fit_distribution(self.scale * self_s, scale_s)}, f"{comment}; all of it CPU, by {self.why}"
                )
            ]
        mean_s, self_s = float(self_s.mean()), resample_sorted(np.sort(np.maximum(self_s, 1e-6)))
        self_s, scale_s = self_s * mean_s / self_s.mean() + 1e-9, max(scale_s, mean_s)
        cpu_s = self.cpu_share * self_s
        if cpu_s.mean() < self_s[SIZE // 10]:  # Nearly all requests were long enough for it, so the longer ones waited.
            cpu_s = np.full(SIZE, cpu_s.mean())
        waiting = CommentedValue(
            {"io": fit_distribution(deconvolve(self_s, cpu_s), scale_s)}, f"{comment}, less the CPU"
        )
        return [CommentedValue({"cpu": fit_distribution(cpu_s, scale_s)}, f"by {self.why}"), waiting]

    def background_work_steps(self) -> list[CommentedValue]:
        """Return the step for the background work, if there is any."""
        if self.background_s < 1e-6:
            return []
        branches = [{"io": "1us"}, {"cpu": f"exponential({format_duration(self.background_s)})"}]
        return [
            CommentedValue({"parallel": {"need": 1, "of": branches}}, f"more CPU than the requests took, by {self.why}")
        ]


def sample_distribution(distribution: Any) -> np.ndarray:
    """Return a sorted sample, with the exact mean, of a distribution in scenario syntax."""
    from sim.core.distributions import draw_many

    declared = read_parameterized(DISTRIBUTION, distribution, None)
    drawn = np.sort(draw_many(declared, np.uint64(1), SIZE))
    return np.asarray(drawn * declared.mean() / drawn.mean())


def assumed_cores(known: SystemFacts, part: SystemPart, busy: float) -> Keys:
    """Return a `cores` setting at which requests hardly queue, since the recorded times include queueing already.

    `busy` is the peak number of busy cores per instance. Return no setting if manifests configure the limits.
    """
    if {"cores", "concurrency"} & part.keys.keys() or any(path[0] == "nodes" for path in known.sections):
        return {}
    cores = math.ceil(busy + 2.5 * math.sqrt(busy) + 0.3)
    return {"cores": Fact(cores, f"assumed: enough for the {busy:.2g} that are busy; enter your value", Basis.ASSUMED)}
