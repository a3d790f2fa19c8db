"""The scenario of loaded results. It is built on first use."""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field, replace
from hashlib import sha256
from pathlib import Path
from typing import Any

from sim.core.distributions import Exponential
from sim.core.errors import DsimError
from sim.core.plugins import PLUGIN_OPTION, Plugin, _imports, loaded_plugins, reload_changed_plugins
from sim.core.words import listed
from sim.experiment.running.user_code import plugins_used_by
from sim.model import Model, RunPlan
from sim.scenario import Scenario

GIVE_SCENARIO = "give the original with sim.load_results(folder, scenario=…), or run the scenario again"


def plugin_digests(scenario: Scenario) -> dict[str, str]:
    """Return a digest of each plugin that a scenario uses, by file name."""
    if not loaded_plugins() or not isinstance(scenario, Scenario):
        return {}
    parts = [scenario, *(other for other, _ in scenario.derived.values())]
    return _digests(plugin for part in parts for plugin in plugins_used_by(part))


def _digests(plugins: Iterable[Plugin]) -> dict[str, str]:
    """Each digest covers the user's modules that the plugin imports, and ignores the style of line ends."""
    digests = {}
    for plugin in plugins:
        sources = [plugin.source, *(file.source for _, file in sorted(_imports[plugin.path].items()))]
        digests[plugin.path.name] = sha256(b"\0".join(sources).replace(b"\r\n", b"\n")).hexdigest()
    return digests


@dataclass(eq=False)
class SavedScenario:
    """What a folder says about its scenario. `models` and `plans` are those that were simulated, by variant."""

    folder: Path
    recipe: dict[str, Any] | None
    plugins: Mapping[str, str]
    models: Mapping[str, Any]
    plans: Mapping[str, RunPlan]
    original: Scenario | None = None
    """The scenario that the user has given in place of the recipe."""
    is_offered: bool = True
    """Whether `Results.scenario` builds it. Commands turn that off, to show a folder as it was saved."""
    built: Scenario | None = None
    differences: dict[str, str] = field(default_factory=dict)
    """Where the model of `built` differs from the saved description, for each variant in which it does."""
    confirmed: dict[tuple[str, int], object] = field(default_factory=dict)
    """The version of the user's code with which each variant and replication gave its saved numbers again."""

    def scenario(self) -> Scenario:
        """Return the scenario if it still gives the models that were run. Raises: DsimError with the obstacle."""
        scenario = self.scenario_to_replay()
        if self.differences:
            variant, path = next(iter(self.differences.items()))
            difference = f"the model of {variant} differs from the one that was run, at {path}"
            raise DsimError(f"{self.folder}: cannot be replayed: {difference}; {GIVE_SCENARIO}")
        return scenario

    def scenario_to_replay(self) -> Scenario:
        """Return the scenario with the run settings of the results. Raises: DsimError with the obstacle.

        Its models may differ from the saved ones, for example in a corrected default. Only the replay shows whether
        that changes a run.
        """
        try:
            self._check_plugins()
            self.built = self.built or self._with_saved_plans(self._build())
        except DsimError as error:
            raise DsimError(f"{self.folder}: cannot be replayed: {error}") from error
        except (LookupError, TypeError, ValueError, AttributeError, RecursionError) as error:
            raise DsimError(f"{self.folder}: its scenario is damaged ({error!r}); {GIVE_SCENARIO}") from error
        return self.built

    def missing_plugins(self) -> list[str]:
        """Return the file names of the plugins that the runs used, and that are not loaded."""
        return sorted(self.plugins.keys() - {plugin.path.name for plugin in loaded_plugins()})

    def check_inputs(self, variant: str, model: Model) -> None:
        """Raise DsimError if a plugin or a data file of a variant's model has changed since the runs."""
        self._check_plugins()
        self._check_data(variant, model)

    def _check_data(self, variant: str, model: Model) -> None:
        from sim.scenario.description import has_same_data

        if not has_same_data(self.models[variant], model):
            raise DsimError(f"a data file has changed since these runs; {GIVE_SCENARIO}")

    def _check_plugins(self) -> None:
        if self.plugins:
            reload_changed_plugins()
        for name, digest in _digests(loaded_plugins()).items():
            if self.plugins.get(name, digest) != digest:
                raise DsimError(
                    f"the plugin {name}, or a module that it imports, has changed since these runs; "
                    "load the earlier version, or run the scenario again"
                )

    def _build(self) -> Scenario:
        from sim.experiment.storage.recipe import build_from_recipe

        if self.original is not None:
            return self.original
        if self.recipe is None:
            raise DsimError(f"it holds no scenario that describes these runs; {GIVE_SCENARIO}")
        try:
            scenario = build_from_recipe(self.recipe, self.folder)
            overrides = [*self._run_overrides(scenario), *self._periodic_fault_overrides(scenario)]
            return build_from_recipe(self.recipe, self.folder, overrides) if overrides else scenario
        except DsimError as error:
            raise DsimError(f"{self._obstacle(error)}\n{error}") from error

    def _run_overrides(self, scenario: Scenario) -> list[str]:
        """Return the `seed=` and `replications=` of `sim.run` as overrides, so that `Scenario.changed` keeps them."""
        overrides = (
            f"run.{key}={getattr(plan, key)}"
            for variant, plan in self.plans.items()
            for key in ("seed", "replications")
            if getattr(scenario.resolve(variant).run, key) != getattr(plan, key)
        )
        return list(dict.fromkeys(overrides))

    def _periodic_fault_overrides(self, scenario: Scenario) -> list[str]:
        """Return overrides that keep the meaning which a plain `mtbf` had up to version 0.7: a constant."""
        overrides = []
        for variant in self.plans:
            saved = (fields for fault in self.models[variant].get("faults", ()) for fields in fault.values())
            periodic = {fields["cause"] for fields in saved if _is_periodic(fields["when"])}
            for name, failure in scenario.forms[variant].failures.items():
                if name in periodic and isinstance(mtbf := getattr(failure, "mtbf", None), Exponential):
                    overrides.append(f"failures.{name}.mtbf=constant({mtbf.mean()!r}s)")
        return list(dict.fromkeys(overrides))

    def _obstacle(self, error: DsimError) -> str:
        missing = self.missing_plugins()
        if missing or PLUGIN_OPTION in str(error):
            return (
                f"its scenario needs {listed(missing) if missing else 'Python code'}, and a folder never loads code; "
                "if you trust that code, give its path with sim.load_results(folder, plugins=[…])"
            )
        return f"its scenario cannot be built from the files in the folder; {GIVE_SCENARIO}"

    def _with_saved_plans(self, scenario: Scenario) -> Scenario:
        from sim.scenario.description import first_difference

        models = dict(scenario.models)
        for variant, plan in self.plans.items():
            model = scenario.resolve(variant)
            self._check_data(variant, model)
            if path := first_difference(self.models[variant], model):
                self.differences[variant] = path
            models[variant] = replace(model, run=plan)
        return replace(scenario, models=models)


def _is_periodic(schedule: Mapping[str, Any]) -> bool:
    """Return whether a saved fault has a constant `mtbf`, which `common_cause` may have scaled."""
    mtbf = schedule.get("renewal", {}).get("mtbf", {})
    return "constant" in (mtbf["scaled"]["of"] if "scaled" in mtbf else mtbf)
