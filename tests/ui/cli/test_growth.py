"""The work of each stage of `dsim run` grows linearly with the number of services.

It is counted in executed lines, for each function separately: in the total, a quadratic function would stay hidden
until there are thousands of services. `python -m benchmarks.stages` also sees the work inside NumPy and the kernel.
"""

import sys
from collections import Counter
from collections.abc import Callable, Iterator
from contextlib import contextmanager, nullcontext
from pathlib import Path
from types import FrameType
from unittest.mock import patch

import pytest

import sim
from benchmarks.stages import SHAPES, Tree, run_stages
from sim.core.recent import RecentValues
from sim.core.statistics import samples

pytestmark = pytest.mark.slow

PACKAGE = str(Path(sim.__file__).parent)
FEW, MANY = 12, 48
MOST_GROWTH = 6
"""Four times the services give 4 times the lines in a linear function, 16 in a quadratic one, and 5 or 6 in a sort."""
SLACK_LINES = 1000
"""For small amounts of work. One line for each pair of services exceeds it: 48² - 6 · 12² = 1,440."""
MOST_GROWTH_ON_DOUBLING = 2.5
"""Linear work that only starts at some size can exceed `MOST_GROWTH`, but not this limit on a system of twice `MANY`.
A function whose quadratic part exceeds `MOST_GROWTH` grows by at least 2.8 there."""


def executed_lines(scenario: Tree) -> Counter[str]:
    """Return the number of lines that each function of dsim executes in each stage."""
    lines = Counter[str]()

    @contextmanager
    def count_lines(stage: str) -> Iterator[None]:
        by_code = Counter[object]()

        def on_line(frame: FrameType, event: str, argument: object) -> Callable[..., object]:
            by_code[frame.f_code] += 1
            return on_line

        previous = sys.gettrace()
        # Only the percentiles of the smaller system would all be left in the cache by the stage before.
        empty_cache = RecentValues(samples._QUANTILE_CACHE_BYTES, samples._PooledQuantile.size_bytes)
        sys.settrace(lambda frame, *_: on_line if frame.f_code.co_filename.startswith(PACKAGE) else None)
        try:
            with patch.object(samples, "_RECENT_QUANTILES", empty_cache):
                yield
        finally:
            sys.settrace(previous)
        lines.update({f"{stage}: {code}": count for code, count in by_code.items()})

    run_stages(scenario, count_lines)
    return lines


@pytest.mark.parametrize("shape", SHAPES)
def test_no_function_is_quadratic_in_the_number_of_services(shape: str) -> None:
    # Imports and first uses must not count. This system has another size, because parsed texts are cached.
    run_stages(SHAPES[shape](FEW - 4), lambda stage: nullcontext())
    few, many = (executed_lines(SHAPES[shape](count)) for count in (FEW, MANY))
    assert many.total() > few.total() > 0
    superlinear = [name for name, count in many.items() if count > MOST_GROWTH * few[name] + SLACK_LINES]
    if superlinear:
        doubled = executed_lines(SHAPES[shape](2 * MANY))
        superlinear = [name for name in superlinear if doubled[name] > MOST_GROWTH_ON_DOUBLING * many[name]]
    assert not superlinear, "\n".join(f"{name}: {few[name]:,} lines, then {many[name]:,}" for name in superlinear)
