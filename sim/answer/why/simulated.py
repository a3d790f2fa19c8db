"""Find the scenario of some results, without running any of the user's code."""

from contextlib import suppress
from dataclasses import replace

from sim.core.errors import DsimError
from sim.experiment import Results
from sim.scenario.description import DIGESTS, first_difference, model_digests
from sim.scenario.loader import Scenario, load_untrusted_text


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
    model = replace(scenario.models[variant], run=results.models[variant].run)
    if results._fresh_scenario is None:  # another version may have saved the results
        return None if first_difference(simulated, model) else scenario
    return scenario if model_digests(model) == simulated[DIGESTS] else None
