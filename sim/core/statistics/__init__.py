"""Estimates with confidence intervals: pure functions over the results of independent replications."""

__lazy_modules__ = ["sim.core.statistics.contrast", "sim.core.statistics.paired", "sim.core.statistics.verdict"]

from sim.core.statistics.availability import availability, burn_rate, nines, upper_bound_without_failures
from sim.core.statistics.bimodal import two_groups
from sim.core.statistics.contrast import Contrast
from sim.core.statistics.estimate import Estimate
from sim.core.statistics.means import mean_estimate
from sim.core.statistics.mser import mser_cut
from sim.core.statistics.paired import mean_contrast, quantile_contrast, share_contrast
from sim.core.statistics.quantiles import pooled_quantile, slower_share
from sim.core.statistics.ratios import exact_rate, ratio_estimate
from sim.core.statistics.samples import Averages, Latencies, Samples, Shares
from sim.core.statistics.verdict import Verdict, more_replications

__all__ = [
    "Averages",
    "Contrast",
    "Estimate",
    "Latencies",
    "Samples",
    "Shares",
    "Verdict",
    "availability",
    "burn_rate",
    "exact_rate",
    "mean_contrast",
    "mean_estimate",
    "more_replications",
    "mser_cut",
    "nines",
    "pooled_quantile",
    "quantile_contrast",
    "ratio_estimate",
    "share_contrast",
    "slower_share",
    "two_groups",
    "upper_bound_without_failures",
]
