"""Mutated files and command lines work or are rejected with a readable error, never with another exception."""

import pytest

from tests.validation.swarm.files import FINE, command_line, outcome, outcome_of


def check(seeds: range, run: bool = False) -> None:
    """What replays a seed: python -m tests.validation.swarm.files --seed N."""
    found = {seed: outcome(seed, run) for seed in seeds}
    assert not {seed: what for seed, what in found.items() if what not in FINE}
    assert {"works", "refused"} <= set(found.values()), "the mutations are too mild or too wild"


@pytest.mark.slow
def test_mutated_files_load_or_are_rejected_cleanly() -> None:
    check(range(150))


@pytest.mark.slow
def test_mutated_files_that_load_also_run() -> None:
    check(range(280, 340), run=True)


def check_commands(seeds: range) -> None:
    """What replays a seed: python -m tests.validation.swarm.files --commands --seed N."""
    lines = {seed: command_line(seed) for seed in seeds}
    found = {seed: outcome_of(line) for seed, line in lines.items()}
    assert not {seed: (lines[seed], what) for seed, what in found.items() if what not in FINE}


def test_mutated_command_lines_work_or_are_rejected_cleanly() -> None:
    check_commands(range(20))


@pytest.mark.slow
@pytest.mark.parametrize("part", range(4))
def test_many_mutated_files(part: int) -> None:
    check(range(1000 * (part + 1), 1000 * (part + 2)), run=part == 0)


@pytest.mark.slow
def test_many_mutated_command_lines() -> None:
    check_commands(range(1000, 1400))
