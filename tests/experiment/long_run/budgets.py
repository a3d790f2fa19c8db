"""Helpers for the tests of the long run."""

import pytest

import sim
from sim.experiment.long_run.budget import Subject
from sim.experiment.long_run.estimates import long_run_of_model

HOUR_S, DAY_S = 3600.0, 86400.0
MONTH_S = 30 * DAY_S


def model_of(text, *changes):
    return sim.load_text(text, "s.yaml", changes).resolve("baseline")


def budget(text, *changes, subject=Subject("source", "users")):  # noqa: B008
    return long_run_of_model(model_of(text, *changes), workers=1).budgets[subject]


def assert_downtime(found, share, tolerance=0.1):
    """The value is close, and the interval is too narrow to hide a wrong mechanism."""
    good = found.availability
    assert 1.0 - good.value == pytest.approx(share, rel=tolerance)
    assert good.high - good.low < 0.6 * share
    assert abs(1.0 - good.value - share) <= 1.5 * good.half_width


def costs(found):
    """Return the episodes of each cause in a period, and the downtime of one."""
    return {str(cause): cost[:2] for cause in found.causes if (cost := found.episode_cost(cause))}
