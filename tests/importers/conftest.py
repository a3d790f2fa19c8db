"""Fixtures that limit how often a fitted scenario is simulated for the comparison with its recording."""

import pytest


@pytest.fixture
def all_agreement_runs() -> None:
    """Request the full number of runs, for a test that reads the simulated side of `Fit.agreements`."""


@pytest.fixture(autouse=True)
def _one_agreement_run(request: pytest.FixtureRequest, monkeypatch: pytest.MonkeyPatch) -> None:
    """Simulate a fitted scenario only once in all other tests. The scenario itself does not depend on these runs."""
    if "all_agreement_runs" not in request.fixturenames:
        monkeypatch.setattr("sim.importers.fitting.agreement.MAX_RUNS", 1)
