"""Stages that hand over without a buffer block each other; a buffer of 16 gives most of the throughput back."""

import numpy as np
import pytest

from tests.validation.gallery.gallery import latency_s, results

WORKERS, RATE, OFFERED = 4, 100.0, 350.0
"""Of each stage; work that each of them finishes a second; arrivals a second."""


def saturated(buffer: int) -> float:
    """Throughput when the first stage never lacks work: a birth and death process.

    Its state is what the first stage has finished and the second has not: at workers, in the buffer, or still with
    workers of the first stage, which are blocked.
    """
    share, busy = [1.0], [0.0]
    for state in range(1, 2 * WORKERS + buffer + 1):
        first, second = min(WORKERS, 2 * WORKERS + buffer - state + 1), min(state, WORKERS)
        share.append(share[-1] * first / second)
        busy.append(second)
    return RATE * float(np.dot(share, busy) / sum(share))


def throughput(variant: str) -> float:
    runs = results("channels", 2).of(variant)
    return float(np.mean([run.scope("source", "users").throughput_per_s for run in runs]))


def test_the_numbers_of_the_scenario() -> None:
    assert [round(saturated(buffer)) for buffer in (0, 16)] == [326, 381]


def test_without_a_buffer_the_stages_block_each_other() -> None:
    assert throughput("unbuffered") == pytest.approx(saturated(0), rel=0.02)


@pytest.mark.parametrize("variant", ["buffered", "threads"])
def test_a_buffer_does_as_well_as_threads(variant: str) -> None:
    assert throughput(variant) == pytest.approx(OFFERED, rel=0.02)


def test_without_select_the_handlers_are_the_queue() -> None:
    """It grows by 350 - 326 a second for a minute; the last request waits until all before it are done."""
    waits_s = (OFFERED / saturated(0) - 1.0) * 60.0
    longest = [latency_s(run, "users", 1.0) for run in results("channels", 2).of("no_select")]
    assert np.mean(longest) == pytest.approx(waits_s, rel=0.25)
