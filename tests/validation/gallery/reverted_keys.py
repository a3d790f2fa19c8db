"""Find the keys that a variant changes without an effect, by reverting each of them alone.

`python -m tests.validation.gallery.reverted_keys [NAME ...]` checks the gallery, or some of its scenarios.
"""

import sys
from collections.abc import Iterator, Mapping
from dataclasses import replace
from functools import cache, cached_property
from typing import NamedTuple

import sim
from sim.core.errors import ScenarioErrors
from sim.engine import Simulation
from sim.model.forms.scalar import to_inline_yaml
from sim.scenario import Scenario, load
from sim.scenario.gallery import gallery_scenarios
from sim.scenario.variants.patch import apply_variant, read_variants
from sim.scenario.yaml.python_values import plain_value

SHARES_OF_THE_RUN = (0.03, 0.4, 1.0)
"""Most keys show their effect early, so the longer runs are rarely needed."""


class RevertedKey(NamedTuple):
    variant: str
    key: str
    outcome: str
    """`needed` if the variant is invalid without the key; else `effect`, `same model` or `same results`."""

    @property
    def is_inert(self) -> bool:
        return self.outcome.startswith("same")


class Measurements:
    """The results of a variant, simulated only as far as a comparison needs them."""

    def __init__(self, scenario: Scenario, variant: str) -> None:
        self.scenario, self.variant, self.model = scenario, variant, scenario.resolve(variant)
        self.beginning = cache(self._beginning)

    def compare(self, other: Measurements) -> str:
        if self.model == other.model:
            return "same model"
        differs_early = any(self.beginning(share) != other.beginning(share) for share in SHARES_OF_THE_RUN)
        return "effect" if differs_early or self.summary != other.summary else "same results"

    def _beginning(self, share: float) -> str:
        """Return the outcomes and latencies of all requests and calls in the first `share` of one run."""
        duration_s = share * self.model.run.duration_s
        window_s = min(self.model.run.window_s, duration_s)
        plan = replace(self.model.run, duration_s=duration_s, warmup_s=0.0, window_s=window_s, spans=(), record="none")
        scopes = Simulation(replace(self.model, run=plan)).run(is_brief=True).scopes
        return repr([(one.cohort.outcomes, one.cohort.good, one.attempts, one.latency.mean_s) for one in scopes])

    @cached_property
    def summary(self) -> str:
        """All measures of all replications, including costs, stale reads and violations."""
        return str(sim.run(self.scenario, variants=[self.variant], workers=1).summary().to_csv())


def reverted_keys(scenario: Scenario) -> Iterator[RevertedKey]:
    """Yield each key that a variant changes, with what happens when it gets the value of the file's main part again."""
    assert scenario.file is not None
    tree = scenario.file.document.tree
    for variant, patch in read_variants(tree)[0].items():
        as_written = Measurements(scenario.changed((), [variant]), variant)  # like the others, without claims
        for key, old in changed_keys(plain_value(tree), plain_value(apply_variant(tree, patch)[0])):
            try:
                reverted = Measurements(scenario.changed([f"{key}={to_inline_yaml(old)}"], [variant]), variant)
            except ScenarioErrors:
                yield RevertedKey(variant, key, "needed")
            else:
                yield RevertedKey(variant, key, as_written.compare(reverted))


def changed_keys(old: Mapping[str, object], new: Mapping[str, object]) -> Iterator[tuple[str, object]]:
    """Yield the dotted key of each value that differs, with its old value, or None if it had none."""
    for key in {**old, **new}:
        before, after = old.get(key), new.get(key)
        if before == after or key == "title":
            continue
        has_common_keys = isinstance(before, Mapping) and isinstance(after, Mapping) and before.keys() & after.keys()
        if not has_common_keys:
            yield key, before
        if isinstance(after, Mapping):
            below = changed_keys(before if isinstance(before, Mapping) and has_common_keys else {}, after)
            yield from ((f"{key}.{name}", value) for name, value in below)


def main(names: list[str]) -> None:
    for name in names or gallery_scenarios():
        for found in reverted_keys(load(name)):
            print(name, *found, sep="\t", flush=True)


if __name__ == "__main__":
    main(sys.argv[1:])
