"""The queue lag plot: the number of waiting messages and the age of the oldest, over time."""

from collections.abc import Callable, Sequence

import numpy as np

from sim.core.errors import DsimError
from sim.core.numbers import format_quantity
from sim.engine.observed.run import Run
from sim.engine.observed.windows import scope_outcome_windows
from sim.experiment import Results
from sim.experiment.selection.levels import oldest_message_s, queue_names, waiting_messages
from sim.systems.stores import BrokerStore, usual
from sim.ui.report import style
from sim.ui.report.charts.time_series import AROUND_IN, ROW_IN, shade_warmup_and_faults
from sim.ui.report.drawing.groups import PlotGroup
from sim.ui.report.terminal.faults import episodes


@style.styled
def lag(results: Results) -> style.Picture:
    """Plot the backlog of each queue and variant, averaged over the runs. The warm-up and faults are shaded."""
    found = [(variant, queue) for variant in results.variants for queue in queues_in(results.of(variant)[0])]
    if not found:
        raise DsimError(f"no variant has a queue; write e.g. stores: {{jobs: {usual(BrokerStore).example}}}")
    figure = style.new_figure(figsize=(style.WIDTH_IN, AROUND_IN + ROW_IN * len(found)), layout="constrained")
    grid = figure.subplots(len(found), 2, squeeze=False, sharex=True, sharey="col")
    until_s = max(run.duration_s for run in results.runs)
    grid[0][0].set_xlim(0, until_s)  # first, or Matplotlib rescales all shared axes for each one that is drawn
    for panels, (variant, queue) in zip(grid, found, strict=True):
        runs = results.of(variant)
        windows = scope_outcome_windows(runs[0], "source", results.sources[0])
        faults = episodes(PlotGroup(variant, variant, runs).own_results(results))
        levels = {"messages waiting": waiting_messages, "age of oldest, s": oldest_message_s}
        for axes, (name, level) in zip(panels, levels.items(), strict=True):
            mean = _mean_queue_series(runs, queue, level)
            axes.plot((windows.start_s + windows.end_s)[: len(mean)] / 2, mean, color=style.SLOW, linewidth=2.0)
            axes.set_ylabel(name)
            if axes.get_autoscaley_on():  # the rows share their limits
                axes.set_ylim(bottom=0)
            shade_warmup_and_faults(axes, runs[0].warmup_s, until_s, faults)
        most_s = float(_mean_queue_series(runs, queue, oldest_message_s).max())
        label = variant if len(queues_in(runs[0])) == 1 else f"{variant}, {queue}"
        behind = f"up to {format_quantity(most_s, 'time')}" if most_s > 0.0 else "never"
        panels[0].set_title(f"{label}: {behind} behind")
    for axes in grid[-1]:
        style.set_time_axis(axes, until_s)
    style.draw_legend(figure, results.title, [])
    return figure


def queues_in(run: Run) -> list[str]:
    return queue_names(run)


def _mean_queue_series(runs: Sequence[Run], queue: str, level: Callable[[Run, str], np.ndarray]) -> np.ndarray:
    """Return a queue's level per window, averaged over the runs and cut to the shortest run."""
    found = [level(run, queue) for run in runs]
    together: np.ndarray = np.mean([series[: min(map(len, found))] for series in found], axis=0)
    return together
