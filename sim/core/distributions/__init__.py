"""Distributions of durations and sizes. `sample` and `draw_many` are compiled; Numba is imported when they are used."""

from importlib import import_module
from typing import TYPE_CHECKING, Any

from sim.core.distributions.base import DISTRIBUTIONS, Distribution
from sim.core.distributions.composed import Hyperexponential, Mixture, Scaled, Shifted
from sim.core.distributions.percentiles import Buckets, Percentiles
from sim.core.distributions.plain import Bimodal, Constant, Exponential, Pareto, Uniform, Weibull
from sim.core.distributions.recorded import Empirical, Replay
from sim.core.distributions.rows import DISTRIBUTION, DistributionTable, lower_distributions
from sim.core.distributions.shaped import Erlang, Gamma, Lognormal, Normal
from sim.core.parameters import Parameter
from sim.core.tables.files import load_column

if TYPE_CHECKING:
    from sim.core.distributions.sampling import draw_many, sample

__all__ = [
    "DISTRIBUTION",
    "DISTRIBUTIONS",
    "Bimodal",
    "Buckets",
    "Constant",
    "Distribution",
    "DistributionTable",
    "Empirical",
    "Erlang",
    "Exponential",
    "Gamma",
    "Hyperexponential",
    "Lognormal",
    "Mixture",
    "Normal",
    "Parameter",
    "Pareto",
    "Percentiles",
    "Replay",
    "Scaled",
    "Shifted",
    "Uniform",
    "Weibull",
    "draw_many",
    "load_column",
    "lower_distributions",
    "sample",
]


def __getattr__(name: str) -> Any:
    if name in ("sample", "draw_many"):
        return getattr(import_module("sim.core.distributions.sampling"), name)
    raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
