"""Find the instance of a service that gets more calls than its peers, or fails, or is slow.

No resource need show it: an instance that refuses connections is idle, and so may be one that waits for slow I/O.
"""

from collections.abc import Iterator, Sequence
from typing import NamedTuple

import numpy as np

from sim.answer.tables.figure_text import share_text, time_text
from sim.experiment.selection.levels import has_instance_outcomes, outcomes_at
from sim.experiment.selection.lifetimes import running_shares
from sim.experiment.selection.series import Phase, ratio
from sim.experiment.selection.usage import Windows

MORE_CALLS, SLOWER, MORE_FAILURES = 1.8, 3.0, 0.05
"""An instance differs if it exceeds every peer by these factors, or by this share of failed calls."""
FEWEST_CALLS, LEAST_SHARE_OF_TIME = 100, 0.05
NEXT_TO_NONE = 0.05


class OddInstance(NamedTuple):
    name: str
    phase: Phase
    share_text: str
    """Such as `gets 72 % of the calls to the 8 instances of api`."""
    outcome_text: str
    """How its calls ended, if that differs."""


def odd_instances(windows: Windows, phases: Sequence[Phase]) -> Iterator[OddInstance]:
    """Yield at most one instance of each service, with the phase in which it differs most."""
    interrupted = {
        name for fault in windows.outline.faults if fault.condition == "paused" for _, name in fault.takes_down
    }
    for service in windows.outline.services:
        names = [one.name for one in service.instances if one.name not in service.secondaries]
        if len(names) < 2 or service.has_changing_instances or not has_instance_outcomes(windows.grid.runs):
            continue
        counts = [outcomes_at(run, names) for run in windows.grid.runs]
        is_stopped = np.hstack([running_shares(run, service, names) for run in windows.activities]).min(axis=1) < 1.0
        found, places = [], {one.name: (one.name, one.node) for one in service.instances}
        for phase in (windows.whole, *_lasting(windows, phases)):
            by_run = np.array(list(map(np.matmul, counts, windows.grid.masks(phase), strict=True)))
            totals, is_ranked = _totals_of_runs(by_run, is_stopped)
            if odd := _most_different(totals, is_stopped):
                size, position, outcome = odd
                name = f"the busiest instance of {service.name} in each run" if is_ranked else names[position]
                if not (is_ranked or interrupted.isdisjoint(places[name])) and phase is not windows.whole:
                    continue  # the calls that waited for it all arrive when it resumes
                if not (is_ranked or _stands_out_in_each_run(by_run, position, is_stopped)):
                    continue
                is_hottest = position == 0 and totals[0, 0] > MORE_CALLS * totals[0, 1]
                if is_ranked and not is_hottest:  # only the number of calls identifies it across runs
                    continue
                share = share_text(totals[0, position] / totals[0].sum())
                text = f"gets {share} of the calls to {len(names)} instances"
                # The whole time is preferred unless a phase shows the difference much better.
                size *= MORE_CALLS if phase is windows.whole else 1.0
                found.append((size, OddInstance(name, phase, text, outcome)))
        if found:
            yield max(found, key=lambda entry: entry[0])[1]


def _totals_of_runs(by_run: np.ndarray, is_stopped: np.ndarray) -> tuple[np.ndarray, bool]:
    """Add up outcomes with shape (runs, outcomes, instances), and return whether the instances are ranked.

    If the seed decides which instance stands out, as with a hot key, they are added by their rank in each run.
    """
    odd = {found[1] for totals in by_run if (found := _most_different(totals, is_stopped))}
    ranks = np.argsort(-by_run[:, :1], axis=2, kind="stable")
    ranked = np.take_along_axis(by_run, ranks, axis=2)
    hottest = set(ranks[ranked[:, 0, 0] > MORE_CALLS * ranked[:, 0, 1], 0, 0].tolist())
    is_ranked = max(len(odd), len(hottest)) > 1 and not is_stopped.any()
    return (ranked if is_ranked else by_run).sum(axis=0), is_ranked


def _stands_out_in_each_run(by_run: np.ndarray, position: int, is_stopped: np.ndarray) -> bool:
    """Return whether an instance differs in every run, each of which is given the weight of all."""
    found = (_most_different(len(by_run) * totals, is_stopped) for totals in by_run)
    return all(odd is not None and odd[1] == position for odd in found)


def idle_added_instances(windows: Windows) -> Iterator[str]:
    """Yield a sentence for each service whose autoscaler adds instances that get next to no calls."""
    for service in windows.outline.services if has_instance_outcomes(windows.grid.runs) else ():
        if not (service.is_elastic and service.instances and service.spare):
            continue
        names, first = list(service.all_instances), len(service.instances)
        calls = fair_share = 0.0
        for activity in windows.activities:
            offered = outcomes_at(activity.run, names)[0] * (activity.weights > 0.0)
            running = running_shares(activity, service, names)
            calls += offered[first:].sum()
            fair_share += np.nansum(offered.sum(axis=0) * ratio(running[first:].sum(axis=0), running.sum(axis=0)))
        if fair_share >= FEWEST_CALLS and calls < NEXT_TO_NONE * fair_share:
            yield f"the added instances of {service.name} get almost no calls"


def _lasting(windows: Windows, phases: Sequence[Phase]) -> list[Phase]:
    """Return the phases that are more than a moment, such as that in which a backlog ends."""

    def length(phase: Phase) -> int:
        return int(sum(mask.sum() for mask in windows.grid.masks(phase)))

    return [phase for phase in phases if length(phase) >= LEAST_SHARE_OF_TIME * length(windows.whole)]


def _most_different(totals: np.ndarray, is_stopped: np.ndarray) -> tuple[float, int, str] | None:
    """Return by how much an instance exceeds a threshold, its position, and the text about its outcomes."""
    offered, ok, failed, total_s = totals
    errors, means_s = np.nan_to_num(ratio(failed, ok + failed)), np.nan_to_num(ratio(total_s, ok))
    found = []
    for position in {int(values.argmax()) for values in (offered, errors, means_s)}:
        peers = (np.arange(len(offered)) != position) & ~is_stopped
        if offered[position] < FEWEST_CALLS or not peers.any():
            continue
        # A leader gets all calls by design.
        is_leader = not offered[peers].any() and errors[position] < MORE_FAILURES
        calls = 0.0 if is_leader else offered[position] / max(np.delete(offered, position).max(), 1.0) / MORE_CALLS
        failures = slowness = 0.0
        if ok[peers].sum() >= FEWEST_CALLS:
            failures = (errors[position] - MORE_CALLS * errors[peers].max()) / MORE_FAILURES
            slowness = means_s[position] / (means_s[peers].max() or np.inf) / SLOWER
        texts = [f"{share_text(errors[position])} of them fail"] if failures >= 1.0 else []
        if slowness >= 1.0:
            usual = time_text(total_s[peers].sum() / ok[peers].sum())
            texts.append(f"their mean latency is {time_text(means_s[position])}, against {usual} at the others")
        # That a stopped instance fails its usual share of the calls is no news.
        if (size := calls if is_stopped[position] else max(calls, failures, slowness)) >= 1.0:
            # Its callers may see other figures, because they time out while it works on.
            found.append((float(size), position, f"on the server side, {', and '.join(texts)}" if texts else ""))
    return max(found, default=None)
