"""Distributions of durations and sizes. `sample` and `draw_many` are compiled, and imported on first use."""

__lazy_modules__ = ["sim.core.distributions.sampling", "sim.core.tables.files"]

from sim.core.distributions.base import DISTRIBUTIONS, Distribution
from sim.core.distributions.composed import Hyperexponential, Mixture, Scaled, Shifted
from sim.core.distributions.percentiles import Buckets, Percentiles
from sim.core.distributions.plain import Bimodal, Constant, Exponential, Pareto, Uniform, Weibull
from sim.core.distributions.recorded import Empirical, Replay
from sim.core.distributions.rows import DISTRIBUTION, DistributionTable, lower_distributions
from sim.core.distributions.sampling import draw_many, sample
from sim.core.distributions.shaped import Erlang, Gamma, Lognormal, Normal
from sim.core.parameters import Parameter
from sim.core.tables.files import load_column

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
