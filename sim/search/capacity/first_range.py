"""A first range for the capacity from single runs, long before the search has stepped up to the limit.

The search itself ignores these runs, so they affect only interim and partial answers.
"""

import math
from collections.abc import Callable, Mapping

from sim.search.capacity.load_search import LEAST, STEPS, LoadSearch

FEWEST_RUNS, MOST_RUNS = 3, 5
GROWTH = 1.5
"""The factor between loads beyond the saturation load."""


def bracket(outcomes: Mapping[float, bool]) -> tuple[float | None, float | None]:
    """Return the highest load that holds below the lowest one that fails, and that load; None where there is none."""
    fails = min((load for load, holds in outcomes.items() if not holds), default=None)
    return max((load for load in outcomes if load < (fails or math.inf)), default=None), fails


def probe_loads(search: LoadSearch, holds_at: Callable[[float], bool]) -> None:
    """Try the search's first load and the saturation load; then bisect once, or widen until there is a range."""
    outcomes: dict[float, bool] = {}
    load = search._start
    while len(outcomes) < MOST_RUNS and (load := search.round_to_users(min(load, search.ceiling))) not in outcomes:
        outcomes[load] = holds_at(load)
        holds, fails = bracket(outcomes)
        if holds is None:
            load = max(load / 4.0, LEAST)
        elif fails is None:
            load *= STEPS if len(outcomes) == 1 else GROWTH
        elif len(outcomes) < FEWEST_RUNS:
            load = (holds + fails) / 2.0
        else:
            return
