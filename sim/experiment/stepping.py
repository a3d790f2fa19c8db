"""`sim.start`: one replication that a program advances, inspects and changes."""

from collections.abc import Mapping
from dataclasses import replace
from datetime import timedelta
from numbers import Real
from typing import TYPE_CHECKING, Any, Self

from sim.core.errors import DsimError, ScenarioErrors
from sim.core.parameters import Parameter
from sim.core.plugins import reload_changed_plugins
from sim.core.user_code import scenario_value
from sim.engine import Simulation
from sim.engine.fault_free import FaultFreeRun
from sim.engine.observed.blame import default_tracing
from sim.engine.recording.meters import Window, WindowMeter
from sim.engine.sampling.load_curve import replace_arrivals
from sim.experiment.long_run.estimates import LongRuns
from sim.experiment.results import Results, build_results
from sim.experiment.running.execution import (
    Experiment,
    check_number,
    check_plan,
    find_warmups,
    resolve_variant_models,
    without_recording,
)
from sim.experiment.running.warmup import final_plan
from sim.model.forms import MistakeError, unknown
from sim.model.forms.parameters import read_value
from sim.scenario import Scenario, scenario_of
from sim.scenario.loader import ScenarioLike
from sim.scenario.resolution.lost_nodes import stated_rescheduling
from sim.scenario.yaml.python_values import plain_value

if TYPE_CHECKING:
    import simpy

    from sim.engine.cluster import Cluster
    from sim.systems.python.fault import Fault

Duration = str | float | timedelta


def start(
    scenario: ScenarioLike,
    *,
    variant: str | None = None,
    replication: int = 0,
    seed: int | None = None,
    max_instances: Mapping[str, int] | None = None,
) -> LiveRun:
    """Start one replication, and stop at time 0. Unless it is changed, it gives the results of `sim.run`.

    Args:
        variant: the name of the variant; by default the baseline.
        replication: the number of the replication, which selects the random numbers.
        seed: overrides the scenario's own.
        max_instances: how far `scale` may grow each service, instead of its `spare`. Instances are placed at the start.

    Raises: DsimError if the scenario or an argument is invalid.
    """
    _, seed = check_plan(None, seed)
    check_number("replication", replication, 0)
    reload_changed_plugins()
    scenario = scenario_of(scenario)
    variant = variant or scenario.baseline
    counts = {service.name: len(service.instances) for service in scenario.resolve(variant).services}
    for name, most in (max_instances or {}).items():
        check_number(f"max_instances of {name}", most, counts[_known("service", name, counts)])
        scenario = replace(scenario.changed({f"services.{name}.spare": most - counts[name]}), notes=scenario.notes)
    if stated := stated_rescheduling(scenario.forms[variant]):  # any node may be lost by `inject`
        scenario = replace(scenario.changed(stated), notes=scenario.notes)
    return LiveRun(without_recording(scenario), variant, replication, seed)


class LiveRun:
    """A replication in progress. Leaving its `with` block simulates the rest."""

    def __init__(self, scenario: Scenario, variant: str, replication: int, seed: int | None) -> None:
        [model] = resolve_variant_models(scenario, [variant], None, seed)
        everything = [resolve_variant_models(scenario, None, None, seed)] if model.run.warmup_auto else []
        self._warmup = find_warmups(everything, None, lambda *_: None)[0].get(0)
        self._model = replace(model, run=final_plan(model.run, self._warmup)) if self._warmup else model
        self._simulation = Simulation(self._model, replication, tracing=default_tracing(self._model))
        self._simulation._start()
        assert self._simulation.observer is not None
        self._scenario, self._meter = scenario, WindowMeter(self.cluster, self._simulation.observer.roots)
        self._results: Results | None = None
        self._may_differ = False
        """Whether the run may have been changed, so that running the scenario again would not repeat it."""

    def __repr__(self) -> str:
        return f"<LiveRun of {self._model.scenario} at {self.now:g} of {self._model.run.duration_s:g} s>"

    def __enter__(self) -> Self:
        return self

    def __exit__(self, kind: type[BaseException] | None, *details: object) -> None:
        if kind is None:
            self.finish()

    @property
    def env(self) -> simpy.Environment:
        """The SimPy environment, for `env.process` and `env.run(until=…)`. Its unit of time is the second."""
        self._may_differ = True
        return self._simulation.env

    @property
    def cluster(self) -> Cluster:
        """The operations that faults and registries use, such as `crash_instance`."""
        self._may_differ = True
        return self._simulation.cluster

    @property
    def now(self) -> float:
        """The simulated time in seconds."""
        return self._simulation.env.now

    @property
    def results(self) -> Results:
        """The results of the finished run. Raises: DsimError before the end of its duration."""
        if not self._is_over:
            raise DsimError(f"results: the run is only at {self.now:g} s; finish() simulates the rest and returns them")
        return self.finish()

    @property
    def _is_over(self) -> bool:
        return self._simulation._has_ended or self.now >= self._model.run.duration_s

    def advance(self, duration: Duration) -> Window | None:
        """Simulate for a duration, at most until `run.duration`, and return `window()`. Return None once it is over.

        A number is in seconds.
        """
        until_s, end_s = (
            self.now + _read("advance", duration, Parameter("duration", above=0)),
            self._model.run.duration_s,
        )
        if self._simulation.env.drive is None:
            raise DsimError("advance: called from inside the run; in a SimPy process, yield env.timeout(…) instead")
        if self._is_over:
            return None
        self._simulation.env.run(until=end_s if until_s > end_s * (1.0 - 1e-12) else until_s)  # sums of steps round
        return self.window()

    def window(self) -> Window:
        """Return the metrics since the previous window."""
        self._check_running("window")
        return self._meter.read()

    def scale(self, service: Any, instances: int) -> None:
        """Start or stop instances of a service, as an autoscaler does: with its `start` and `drain` times.

        Raises: DsimError above the service's `max_instances`, or its `instances` plus `spare`.
        """
        self._check_running("scale")
        name = _known("service", service, self._scenario.forms[self._model.variant].services)
        most = next(one.most for one in self._model.services if one.name == name)
        if not hasattr(instances, "__index__") or instances < 0:
            raise DsimError(f"scale: got {instances!r}; must be a whole number of instances")
        if instances > most:
            advice = f"write sim.start(…, max_instances={{{name!r}: {instances}}})"
            raise DsimError(f"scale: got {instances} instances, but {name} has room for {most}; {advice}")
        self.cluster.spares.make_elastic(name)
        self.cluster.pods.resize(name, int(instances))

    def set_load(self, load: float | str, traffic: Any = None) -> None:
        """Set the arrival rates from now on, relative to the scenario's: 2 or "200%". By default for all traffic.

        Raises: DsimError for closed-loop users and replayed traces, which have no rate.
        """
        self._check_running("set_load")
        factor = _read("set_load", load, Parameter("percentage", at_least=0, at_most=1000))
        rows = {source.name: row for row, source in enumerate(self._model.sources)}
        chosen = list(rows.values()) if traffic is None else [rows[_known("traffic", traffic, rows)]]
        replace_arrivals(self.cluster.env, chosen, factor)

    def inject(self, fault: "Fault | None" = None, /, *, for_: Duration | None = None, **keys: Any) -> None:
        """Start a fault now, with the keys of an entry of `failures`: `inject(crash="db-1", for_="10s")`.

        Without `for_` it lasts until the end. Raises: DsimError.
        """
        self._check_running("inject")
        if timing := sorted(keys.keys() & {"at", "repeat", "mtbf", "mttr", "outages"}):
            raise DsimError(f"inject: got {timing[0]}, but the fault starts now; advance to its time first")
        entry = {key.removesuffix("_"): value for key, value in keys.items()} | (scenario_value(fault) if fault else {})
        if for_ is not None:
            entry["for"] = f"{_read('for_', for_, Parameter('duration', above=0)):.9f}s"
        name = f"{next(iter(entry), 'fault')} {len(self._model.faults) + 1}"
        entry["at"] = f"{self.now:.9f}s"
        try:
            changed = self._scenario.resolve(self._model.variant, {f"failures.{name}": entry})
        except ScenarioErrors as error:
            raise ScenarioErrors([f"inject{text.rpartition(name)[2]}" for text in error.messages]) from None
        if [one.all_instances for one in changed.services] != [one.all_instances for one in self._model.services]:
            raise DsimError("inject: this fault needs instances that are placed at the start; put it in the scenario")
        added = tuple(one for one in changed.faults if one.cause == name)
        self._model = replace(self._model, faults=self._model.faults + added)
        for one in added:
            self.env.process(self._simulation._inject_fault(one))

    def finish(self) -> Results:
        """Simulate the rest, and return the results.

        Those of a run that may have been changed have no scenario to run again, so their causes are not tested.
        """
        if self._results is None:
            run = self._simulation.run()
            run.traced = None
            self._simulation.tables.release_memory()
            self._simulation.env.drive = self._simulation._step
            if run.faults and not self._may_differ:
                run.fault_free = FaultFreeRun(self._model, run.replication)
            model = replace(self._model, run=replace(self._model.run, replications=1))
            self._results = build_results(self._scenario, Experiment([model], [run], self._warmup), run.wall_s)
            self._results._long_runs = LongRuns()  # these results describe one run, which may have been changed
            if self._may_differ or run.replication:
                self._results.scenario = None
        return self._results

    def _check_running(self, action: str) -> None:
        if self._results is not None:
            raise DsimError(f"{action}: the run has finished; start another with sim.start")


def _known(noun: str, given: Any, names: Mapping[str, Any]) -> str:
    name = str(getattr(given, "name", given))
    if name not in names:
        raise DsimError(unknown(noun, name, names))
    return name


def _read(argument: str, value: Any, rule: Parameter) -> float:
    """Return a duration in seconds or a factor, from a number, a `timedelta` or a scenario's text."""
    value = plain_value(value, argument)
    if isinstance(value, Real):
        value = f"{float(value):.15f}s" if rule.kind == "duration" else f"{100.0 * float(value):.12f}%"
    try:
        return float(read_value(rule, value))
    except MistakeError as error:
        raise DsimError(f"{argument}: {error.text}") from None
