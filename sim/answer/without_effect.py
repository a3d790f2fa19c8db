"""Backward-compatible access to the notes on configured policies that can never act. New code reads `Results.notes`."""

from __future__ import annotations

from sim.experiment import Results
from sim.scenario.diagnostics import ineffective_policies


def without_effect(results: Results, variant: str) -> tuple[str, ...]:
    """Return a sentence for each policy that can never act; none if the results were read from a folder."""
    return () if results._fresh_scenario is None else ineffective_policies(results._fresh_scenario.resolve(variant))
