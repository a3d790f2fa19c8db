"""Find the scenario of some results, without running any of the user's code."""

from __future__ import annotations

from contextlib import suppress

from sim.core.errors import DsimError
from sim.experiment import Results
from sim.scenario.loader import Scenario, load_untrusted_text
from sim.scenario.resolved import model_to_plain_data


def simulated_scenario(results: Results, variant: str) -> Scenario | None:
    """Return the scenario of exactly the system that was run, or None. Saved results hold its text."""
    scenario, origin = results._fresh_scenario, results.origin
    if scenario is None and len(origin.files) == 1:
        ((name, text),) = origin.files.items()
        with suppress(DsimError):
            scenario = load_untrusted_text(text, name, origin.overrides)
    if scenario is None or variant not in scenario.models:
        return None
    if (simulated := origin.models.get(variant)) is None:
        return scenario
    resolved = model_to_plain_data(scenario.models[variant])
    return scenario if all(_agrees(resolved[key], simulated.get(key)) for key in resolved.keys() - {"run"}) else None


def _agrees(resolved: object, simulated: object) -> bool:
    """Return whether a model, as plain data, equals a saved one, apart from fields that were added since."""
    if resolved == simulated:
        return True
    if isinstance(resolved, dict) and isinstance(simulated, dict):
        return bool(simulated) and all(key in resolved and _agrees(resolved[key], simulated[key]) for key in simulated)
    if isinstance(resolved, list) and isinstance(simulated, list):
        return len(resolved) == len(simulated) and all(map(_agrees, resolved, simulated, strict=True))
    return False
