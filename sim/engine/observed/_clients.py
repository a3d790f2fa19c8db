"""The availability of tenants and of long-lived connections, as a run's event log holds it."""

from __future__ import annotations

import json
from collections.abc import Collection
from typing import Any

from sim.engine.observed.run import Run

TENANTS, CONNECTED = "tenant_counts", "connection_counts"
"""Events that are logged for a traffic class when a run ends, first for the measured interval and then for each span
that a claim names. The JSON has `span`, and `active`, `affected` and `down` tenants; or `clients`, the mean and
the most `disconnected`, the connections `broken`, and their `backend`, with `is_backend_named` if the scenario
names it."""
GATHERED = "answer_counts"
"""Logged likewise, with the `answers` that `scatter` and `broadcast` steps gathered, and how many were `incomplete`."""
AFFECTED_BELOW, DOWN_BELOW = 0.99, 0.1
"""A tenant is affected below this share of good requests, or below its class's objective; and down below the second."""


def client_counts(
    run: Run, event: str, sources: Collection[str], span: tuple[float, float] | None = None
) -> list[dict[str, Any]]:
    """Return the counts of each of these traffic classes that has any."""
    logged = [json.loads(line.detail) for line in run.logged(event) if line.subject in sources]
    return [counts for counts in logged if counts["span"] == list(span or logged[0]["span"])]
