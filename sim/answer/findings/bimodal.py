"""Sentences about bimodal outcomes: replications that fall into two distinct groups."""

from sim.core.numbers import format_quantity
from sim.experiment import Results
from sim.experiment.metrics.bimodal import BimodalOutcome, RunGroup


def bimodal_sentence(outcome: BimodalOutcome, *, several: bool) -> str:
    """Return `3 of 10 runs did not recover (availability 7 to 65 %; the other 7: 100 %)`.

    The traffic class is named if `several` is true.
    """
    worse, better = outcome.groups
    is_time = outcome.metric == "latency_mean_s"
    metric = "mean latency" if is_time else "availability"
    source = f" for {outcome.source}" if several else ""
    return (
        f"{worse.count} of {worse.count + better.count} runs {outcome.happened}{source} "
        f"({metric} {_format_range(worse, is_time)}; the other {better.count}: {_format_range(better, is_time)})"
    )


def bimodal_sentences(results: Results) -> dict[BimodalOutcome, str]:
    """Return a sentence for each bimodal outcome: `four_tries: 7 of 12 runs did not recover …`."""
    several = len(results.sources) > 1
    return {outcome: f"{outcome.variant}: {bimodal_sentence(outcome, several=several)}" for outcome in results.fates()}


def _format_range(group: RunGroup, is_time: bool) -> str:
    ends = (group.low, group.high)
    low, high = (format_quantity(end, "time") if is_time else format_quantity(end, "share", 2) for end in ends)
    return high if low == high else f"{low} to {high}"
