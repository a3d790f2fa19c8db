"""Each row and sentence about incidents and time is true of the variant, subject and period that it names."""

from collections import Counter

import pytest

import sim
from sim.answer.tables import Tables
from sim.answer.tables.incident_rows import COUNTS
from tests.validation.incidents.recomputed import Checker
from tests.validation.incidents.systems import KINDS, generated

KINDS_OF_CHECK = {
    "titles", "counts", "exact counts", "times of harm", "quiet times", "open ends", "latencies", "backlogs",
    "episodes", "parts of the time", "alerts",
}  # fmt: skip


def check(seeds: range) -> Counter:
    checks = Counter()
    for seed in seeds:
        try:
            checks += Checker(sim.run(generated(seed), workers=1)).check_all()
        except AssertionError as error:
            error.add_note(f"seed {seed}")
            raise
    return checks


def test_the_output_of_thirty_systems_is_recomputed() -> None:
    checks = check(range(30))
    assert checks.keys() == KINDS_OF_CHECK and checks.total() > 300


@pytest.mark.slow
@pytest.mark.parametrize("first", [30, 65])
def test_the_output_of_seventy_more_is_recomputed(first: int) -> None:
    assert check(range(first, first + 35)).total() > 300


@pytest.mark.parametrize("kind", ["one", "overlapping", "apart", "spike", "queue"])
def test_the_figures_of_the_table_are_those_of_select(kind: str) -> None:
    results, compared = sim.run(generated(KINDS.index(kind)), workers=1), 0
    for incident in Tables(results, results.variants).incidents:
        start = results.select(time=(incident.case.from_s, incident.case.from_s + 1.0))
        for row in incident.rows:
            measures = ("peak_backlog", "drained") if row.is_queue else (*COUNTS[:3], "harm_start", "harm_end")
            table = start.select(variant=row.variant, **row.subject.keywords).table(measures)
            assert list(table.value) == pytest.approx(list(map(row.value, measures)), nan_ok=True)
            compared += len(measures)
    assert compared >= 4


BUSY_LINK = """
run: {duration: 420s, warmup: 5s, replications: 2}
network: {regions: {eu: [eu-a], us: [us-a]}, across_regions: {latency: 40ms, bandwidth: 100Mbps}}
services: {archive: {region: us, request: 5MB, io: 1ms}, other: {region: us, io: 1ms}}
traffic:
  archiver: {to: archive, from: {zone: eu-a}, arrivals: poisson(2/s)}
  users: {to: other, arrivals: poisson(2/s), timeout: 1s}
failures: {fault: {at: 20s, crash: other, for: 300s}}
"""


def is_called_slow(seed: int, changes: dict[str, object]) -> bool:
    results = sim.run(sim.load_text(BUSY_LINK, "link.yaml", changes), seed=seed or None, workers=1)
    [incident] = Tables(results, results.variants).incidents
    return any(row.slowness for row in incident.rows if row.subject.label == "archiver")


def test_the_noise_of_a_busy_link_is_not_charged_to_an_unrelated_fault() -> None:
    """The link is 80 % busy, so the 15 s before the fault can be much faster than usual."""
    assert not any(is_called_slow(seed, {}) for seed in range(20))
    slower = {"failures.fault": {"at": "20s", "pause": "archive", "for": "20s"}}
    assert is_called_slow(0, slower)
