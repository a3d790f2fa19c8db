"""No accepted key is inert: another value gives another machine model, and other results of a run.

The inventory is generated from the forms and the registries, so that a key without a case here is a failure.
"""

import json
import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from functools import cache
from hashlib import sha256
from importlib import import_module
from inspect import isabstract
from itertools import combinations
from pathlib import Path
from typing import Any, NamedTuple

import numpy as np
import pandas as pd
import pytest

import sim
from sim.answer.findings.remarks import primary_measure_text
from sim.core import distributions, traffic
from sim.core.distributions import Parameter
from sim.core.parameters import Settings
from sim.core.parameters import parameters_of as declared_parameters
from sim.core.plugins import load_plugin
from sim.engine import Simulation
from sim.engine.observed.run import Run
from sim.experiment import run_scenario
from sim.model import Model, balancing
from sim.model.filters import FILTERS
from sim.model.forms import Form
from sim.model.forms.base import fields_by_key
from sim.model.limits import LIMITS
from sim.scenario import Scenario, load, load_text
from sim.scenario.resolution.validation import RemainderForm
from sim.scenario.resolved import model_to_plain_data
from sim.scenario.sections.profiles import AcceptedForm, ProfileForm
from sim.scenario.sections.topologies import GeneratedForm
from sim.scenario.sections.traffic import TrafficDefaultsForm
from sim.systems.base import System
from sim.systems.rollouts import STRATEGIES
from sim.systems.scaling import SCALERS
from sim.systems.stores.placement import PlacedStore
from tests.scenario.language import inert_cases as cases
from tests.scenario.language import inert_pods as pods
from tests.scenario.language.inert_cases import PLAIN, Case, case
from tests.scenario.language.inert_channels import CHANNELS
from tests.scenario.language.inert_guards import BREAKERS, EJECTING, EJECTIONS
from tests.scenario.language.inert_network import GRAPH_FILES, NETWORK
from tests.scenario.language.inert_registry_geography import INHERITED, TIERED
from tests.scenario.language.inert_registry_outages import OUTAGE_FILES
from tests.scenario.language.inert_registry_redis_cache import CACHED, CONTENDED, SHARED, STAMPEDES
from tests.scenario.language.inert_registry_shards import NOTED
from tests.scenario.language.inert_transport import TRANSPORT

Ways = Mapping[str, Sequence[str]]
"""How something may be written, by parameter."""
FORM_CASES = cases.FORM_CASES | NETWORK | TRANSPORT | CHANNELS | pods.PODS
OWN_SYSTEMS: dict[str, Case] = {}
"""Of registries and stores, whose runs take long."""
for file in sorted(Path(__file__).parent.glob("inert_registry_*.py")):
    OWN_SYSTEMS |= import_module(f"tests.scenario.language.{file.stem}").CASES
FORM_CASES |= OWN_SYSTEMS

USES_PLUGIN = re.compile(r"\b(inert_plugin|odd|eager|busy|diarist|sized)\b")
"""The names that `cases.PLUGIN` defines."""

ELSEWHERE = {
    *(f"ScenarioForm.{key}" for key in ("variants", "baseline", "expect", "include", "play")),
    *(f"ScenarioForm.{key}" for key in ("unknowns", "origins", "recorded", "prices", "design")),
    *(f"DesignForm.{key}" for key in ("choices", "facts", "only")),
    "RunForm.sampling",
    "RunForm.long_run",
    "SloForm.per",
    "ScenarioForm.profiles",
    *(f"{form.__name__}.{key}" for form in (ProfileForm, AcceptedForm) for key in fields_by_key(form)),
    "Static.ignore_empty",
    "Growth.per",
    *NOTED,
    "TrafficForm.pool_per",
    *(f"PricesForm.{key}" for key in ("currency", "nodes", "core", "memory", "across_zones", "requests")),
    *(f"PricesForm.{key}" for key in ("across_regions", "egress", "storage")),
    *(f"{form}.stored" for form in ("ServiceForm", "PlacedStore")),
    "ServiceForm.free_egress_within",
    *(f"TrafficDefaultsForm.{key}" for key in fields_by_key(TrafficDefaultsForm)),  # they become keys of TrafficForm
    *(f"RecordedForm.{key}" for key in ("rate", "peak")),
    *(f"StagesForm.{key}" for key in ("breaker", "cache", "eject", "hedge", "limit", "locality", "stick", "subset")),
    *(f"LimitedLoop.{key}" for key in ("workers", "queue")),
    *(f"ExpectForm.{key}" for key in ("variant", "that", "title", "after", "before")),
}
"""Keys with tests of their own."""


def below(base: type) -> Iterator[Any]:
    for kind in base.__subclasses__():
        yield kind
        yield from below(kind)


def parameters_of(prefix: str, parameters: Mapping[str, Parameter]) -> Iterator[str]:
    for name, parameter in parameters.items():
        yield f"{prefix}.{name}"
        yield from parameters_of(f"{prefix}.{name}", parameter.item)


def keys_of_forms() -> set[str]:
    forms = [
        form
        for form in below(Form)
        if form.__module__.startswith("sim.") and form not in (GeneratedForm, RemainderForm) and not isabstract(form)
    ]
    keys = {f"{form.__name__}.{info.alias or name}" for form in forms for name, info in form.model_fields.items()}
    settings = [kind for kind in below(Settings) if kind.__module__.startswith("sim.")]
    return keys | {f"{declaring_class(kind, key).__name__}.{key}" for kind in settings for key in kind.parameters}


def declaring_class(kind: type[Settings], key: str) -> type[Settings]:
    """The keys that place a store have one implementation, and so one case for all kinds."""
    bases = (base for base in (System, PlacedStore) if issubclass(kind, base) and key in declared_parameters(base))
    return next(bases, kind)


def own(registry: Mapping[str, Any]) -> Mapping[str, Any]:
    """Without what plugins have added."""
    return {name: cls for name, cls in registry.items() if cls.__module__.startswith("sim.")}


def keys_of(registry: Mapping[str, Any]) -> set[str]:
    keys = {key for name, cls in own(registry).items() for key in parameters_of(name, cls.parameters)}
    # `tests/systems/test_regional_scaling.py` shows the effect of `per` for every autoscaler.
    return keys - {f"{name}.per" for name in SCALERS} if registry is SCALERS else keys


def inside(parameters: Ways) -> Ways:
    """What `envoy.share` may be, inside `{envoy: …}`."""
    return {key: [f"{{{key.rpartition('.')[0]}: {way}}}" for way in ways] for key, ways in parameters.items()}


def alone(things: Mapping[str, Ways]) -> Ways:
    """Each parameter of each thing by itself, or, in braces, together with what it needs."""
    return inside(
        {
            f"{name}.{key}": [value if value.startswith("{") else f"{{{key}: {value}}}" for value in values]
            for name, parameters in things.items()
            for key, values in parameters.items()
        }
    )


def in_full(things: Mapping[str, Any]) -> Ways:
    """Things as given, and with another value of each parameter; `states.rate` is another value of `states`."""

    def written(name: str, values: Mapping[str, str]) -> str:
        return f"{{{name}: {{{', '.join(f'{key}: {value}' for key, value in values.items())}}}}}"

    return {
        f"{name}.{key}": [written(name, given), written(name, {**given, key.partition(".")[0]: other})]
        for name, ways in things.items()
        for given, others in ways
        for key, other in others.items()
    }


LIMITED = alone(cases.LIMITS) | in_full(cases.LIMITS_IN_FULL)
TO_BOTH = cases.CALLING.replace("to: api", "to: {api: 1, db: 1}")
SIZED = PLAIN.replace("{cpu:", "{process: sized, cpu:").replace("warmup: 400ms", "warmup: 0s")
RECORDED = "run.record=all;services.log=null;run.warmup=0s"
"""Keys and sizes of a trace's requests stand in the recorded rows."""
SCALED = "run.duration=50s"
"""Autoscalers first look within 15 s, and metrics are up to 15 s old. The load is 64 % of one instance."""
CRASHED = "failures.x.crash=a-1"
TWO_REGIONS = "network+={regions: {us: [a], eu: [b]}, across_regions: {latency: 9ms}}"
REGION_LOCALITY = {key.replace("envoy", "region"): ways for key, ways in cases.LOCALITIES.items()}
CALL = "services.api.steps.0"
RETURNS = (
    f"{CALL}.health={{haproxy@2.6: {{interval: 20ms, fall: 1, rise: 1}}}};"
    "failures.x={at: 500ms, crash: db-1, for: 300ms}"
)
PARAMETERS: tuple[tuple[Mapping[str, Any], Case, Ways], ...] = (
    (distributions.DISTRIBUTIONS, case(PLAIN, "services.api.cpu"), in_full(cases.LAWS)),
    (traffic.ARRIVALS, case(TO_BOTH, "traffic.users.arrivals", also=RECORDED), in_full(cases.ARRIVALS)),
    (traffic.ARRIVALS, case(SIZED, "traffic.users.arrivals"), in_full(cases.TRACES_WITH_FIELDS)),
    (traffic.KEYS, case(cases.HASHING, "traffic.users.key"), in_full(cases.KEYS)),
    (balancing.POLICIES, case(cases.CALLING, f"{CALL}.balance"), alone(cases.POLICIES)),
    (balancing.POLICIES, case(cases.CALLING, f"{CALL}.balance", also=RETURNS), alone(cases.SLOW_STARTS)),
    (LIMITS, case(cases.CROWDED, "services.api.limit"), LIMITED),
    (SCALERS, case(PLAIN, "services.api.autoscale", also=SCALED), in_full(cases.SCALERS)),
    (SCALERS, case(pods.CALLED, "services.api.autoscale"), in_full(pods.OF_CALLS)),
    (SCALERS, case(pods.SCALED, "services.api.autoscale"), in_full(pods.OF_QUEUES)),
    (STRATEGIES, case(cases.RELEASED, "rollouts.x.by"), alone(cases.STRATEGIES)),
    (FILTERS["hedge"], case(cases.SYSTEM, "services.api.steps.1.hedge"), cases.HEDGES),
    (FILTERS["budget"], case(cases.RETRYING, f"{CALL}.retry.budget"), inside(cases.BUDGETS)),
    (FILTERS["limit"], case(cases.RETRYING, f"{CALL}.limit"), inside(cases.CALL_LIMITS)),
    (FILTERS["breaker"], case(cases.CALLING, f"{CALL}.breaker"), BREAKERS),
    (FILTERS["eject"], case(EJECTING, f"{CALL}.eject"), EJECTIONS),
    (FILTERS["locality"], case(cases.SPILLING, f"{CALL}.locality"), inside(cases.LOCALITIES)),
    (FILTERS["locality"], case(cases.SPILLING, f"{CALL}.locality", also=TWO_REGIONS), inside(REGION_LOCALITY)),
    (FILTERS["locality"], case(cases.SPILLING, f"{CALL}.locality", also=CRASHED), inside(cases.WEIGHTED_LOCALITIES)),
    (FILTERS["locality"], case(cases.AWARE, f"{CALL}.locality", also=CRASHED), inside(cases.ZONE_AWARE)),
    (FILTERS["subset"], case(cases.CALLING, f"{CALL}.subset"), cases.SUBSETS),
    (FILTERS["stick"], case(cases.CALLING, f"{CALL}.stick", also="traffic.users.key=uniform(9)"), cases.SESSIONS),
    (FILTERS["cache"], case(CACHED, "services.api.calls.db.cache"), inside(cases.CACHES | SHARED)),
    (FILTERS["cache"], case(CONTENDED, "services.api.calls.db.cache"), inside(STAMPEDES)),
    (FILTERS["cache"], case(TIERED, "traffic.users.cache"), inside({"local.inherit_ttl": INHERITED})),
)
"""Of what is chosen by name: where it is registered, where it stands in a scenario, and two ways for each parameter."""


def test_every_key_has_a_case() -> None:
    assert set(FORM_CASES) | ELSEWHERE == keys_of_forms()
    for registry, _, _ in PARAMETERS:
        assert keys_of(registry) == {
            key for owner, _, parameters in PARAMETERS if owner is registry for key in parameters
        }


@pytest.fixture(scope="module")
def folder(tmp_path_factory: pytest.TempPathFactory) -> Path:
    folder = tmp_path_factory.mktemp("inert")
    for name, text in (cases.TABLES | GRAPH_FILES | OUTAGE_FILES | {"inert_plugin.py": cases.PLUGIN}).items():
        (folder / name).write_text(text, "utf-8")
    return folder


def numbers(run: Run) -> np.ndarray:
    """All that a run measured, without the names."""
    values: list[float] = [run.stopped_at_s, float(run.stopped is not None), *(x for _, *at in run.faults for x in at)]
    for scope in run.scopes:
        for counts in (scope.cohort, scope.total):
            values += [counts.offered, counts.unfinished, counts.good, *counts.outcomes.values()]
        values += [scope.throughput_per_s, scope.goodput_per_s, scope.latency.mean_s, scope.latency.variance_s2]
        values += scope.attempts.values()
    for gauge in run.gauges:
        values += [gauge.in_system_mean, gauge.queue_mean, gauge.busy_cores_mean, gauge.utilization]
    bins = [scope.latency.bins for scope in run.scopes]
    columns = [column for block in run.windows.blocks for column in block.columns.values()]
    return np.concatenate([values, *bins, *columns], axis=None, dtype=float)


class Measurements(NamedTuple):
    """The results of a run, in a form that can be compared."""

    digest: bytes
    requests: str
    journal_times_s: tuple[float, ...]


def measure(simulation: Simulation) -> Measurements:
    """Run a simulation. The latency histograms of services and calls are left out: no case depends on them alone."""
    try:
        run = simulation.run(is_brief=True)
    finally:
        simulation.tables.release_memory()
    rows = pd.read_parquet(run.requests).to_json() if run.requests else ""
    values = numbers(run)
    values[np.isnan(values)] = -1.0
    return Measurements(sha256(values.tobytes()).digest(), rows, tuple(entry.time_s for entry in run.journal))


def simulated(model: Model, folder: Path) -> Measurements:
    return measure(Simulation(model, requests_path=folder / "rows.parquet"))


class JournalDiffersError(Exception):
    """Ends a run that has recorded an event at a time at which the run to compare with has none."""


def differs_from(other: Measurements, model: Model) -> bool:
    """Return whether a model gives other measurements. The run ends as soon as its journal shows that it does."""
    simulation, known_times_s = Simulation(model), set(other.journal_times_s)
    record = simulation.cluster.record

    def stop() -> None:
        raise JournalDiffersError

    def record_and_compare(*arguments: Any, **options: Any) -> None:
        record(*arguments, **options)
        if simulation.cluster.journal[-1].time_s not in known_times_s:
            simulation.env.call_later(0.0, stop)  # an exception here could pass through a handler, which wraps it

    simulation.cluster.record = record_and_compare  # type: ignore[method-assign]
    try:
        return measure(simulation) != other
    except JournalDiffersError:
        return True


def shown(what: str, scenario: Scenario, model: Model, folder: Path) -> Any:
    match what:
        case "numbers" | "requests":
            return simulated(model, folder)
        case "violations":
            return Simulation(model).run().violations
        case "effects":
            return [line.detail for line in Simulation(model).run().journal if line.component == "effects"]
        case "availability":
            return run_scenario(scenario).availability().to_json()
        case "replications":
            return len(run_scenario(scenario).runs)
        case "judged":
            return primary_measure_text(sim.run(scenario, replications=1, workers=1), scenario.baseline)
        case "texts":
            return dict(scenario.texts)
        case _:
            return getattr(scenario, what)


Overrides = tuple[tuple[str, str], ...]


def overrides_of(case: Case) -> list[Overrides]:
    """Return the overrides that make each of the case's scenarios."""
    changes = [{}] if case.as_is else []
    changes += [{case.key: value} for value in case.values]
    also = dict(setting.split("=", 1) for setting in case.also)
    return [tuple((also | change).items()) for change in changes]


def load_case(text: str, overrides: Overrides, folder: Path) -> tuple[Scenario, Model]:
    if USES_PLUGIN.search(f"{text} {overrides}"):
        load_plugin(folder / "inert_plugin.py")
    scenario = load_text(text, "f.yaml", dict(overrides), folder=folder)
    return scenario, scenario.resolve(scenario.baseline)


def digest_of(model: Model) -> bytes:
    return sha256(json.dumps(model_to_plain_data(model)).encode()).digest()


@cache
def looked_at(text: str, overrides: Overrides, what: str, folder: Path) -> tuple[bytes, Any]:
    """The model's digest, and what it shows. Kept, since many cases share a scenario as it is."""
    scenario, model = load_case(text, overrides, folder)
    return digest_of(model), shown(what, scenario, model, folder)


def check(case: Case, folder: Path) -> None:
    """Every two of the case's scenarios have different models and show different things."""
    changes = overrides_of(case)
    models, results = zip(*(looked_at(case.text, change, case.shows, folder) for change in changes), strict=True)
    for i, j in combinations(range(len(changes)), 2):
        assert case.shows == "texts" or models[i] != models[j], f"same model: {changes[i]} and {changes[j]}"
        assert results[i] != results[j], f"same {case.shows}: {changes[i]} and {changes[j]}"


def check_first_two(case: Case, folder: Path) -> None:
    """Like `check`, for the first two of the case's scenarios. The second runs only until it is known to differ."""
    if case.shows != "numbers":
        check(replace(case, values=case.values[: 2 - case.as_is]), folder)
        return
    first, second = overrides_of(case)[:2]
    first_model, measurements = looked_at(case.text, first, case.shows, folder)
    _, model = load_case(case.text, second, folder)
    assert digest_of(model) != first_model, f"same model: {first} and {second}"
    assert differs_from(measurements, model), f"same numbers: {first} and {second}"


@pytest.mark.parametrize("key", FORM_CASES)
def test_every_form_key_has_an_effect(key: str, folder: Path) -> None:
    (check_first_two if key in OWN_SYSTEMS else check)(FORM_CASES[key], folder)


def test_a_run_that_may_end_early_does_not_differ_from_itself(folder: Path) -> None:
    _, model = load_case(OWN_SYSTEMS["Redlock.members"].text, (), folder)
    measurements = simulated(model, folder)
    assert measurements.journal_times_s and not differs_from(measurements, model)


@pytest.mark.parametrize("key", OWN_SYSTEMS)
def test_all_values_of_keys_of_registries_and_stores(key: str, folder: Path) -> None:
    check(OWN_SYSTEMS[key], folder)


@pytest.mark.parametrize(
    "where, ways",
    [
        pytest.param(where, ways, id=f"{where.key}={key}")
        for _, where, parameters in PARAMETERS
        for key, ways in parameters.items()
    ],
)
def test_parameters_of_named_kinds_have_an_effect(where: Case, ways: Sequence[str], folder: Path) -> None:
    check(replace(where, values=tuple(ways), as_is=False), folder)


def test_every_balancing_policy_behaves_differently(folder: Path) -> None:
    """But for round robins: with equal weights they differ in where they begin, or after failures."""
    built_in = [name for name, cls in balancing.POLICIES.items() if cls.__module__.startswith("sim.")]
    names = [name for name in built_in if not name.endswith("round_robin")]
    values = (*names, "{weighted_round_robin: {weights: [1, 2, 3, 4]}}")
    also = ("services.api.instances=2",)  # a single client knows as much as one with perfect knowledge
    check(Case(cases.CALLING, "services.api.steps.0.balance", values, also=also), folder)


@pytest.mark.parametrize("outcome", ["error", "timeout", "refused", "reset", "shed"])
def test_every_retryable_outcome_has_an_effect(outcome: str, folder: Path) -> None:
    """`unavailable` has no cause in this version: every client knows an instance."""
    text = cases.SYSTEM.replace("{call: db}", "{call: db, timeout: 30ms, retry: {attempts: 3, on: [unavailable]}}")
    text = text.replace("fail: 10%", "fail: 10%, concurrency: {threads: {workers: 2, queue: 1}}")
    text = text.replace("crash: app-2, for: 300ms", "crash: db-1, for: 300ms")
    check(Case(text, "services.api.steps.1.retry.on", (f"[{outcome}]",)), folder)


def test_variants_and_their_baseline_have_an_effect() -> None:
    def variants(more: str) -> tuple[str, ...]:
        return load_text(PLAIN + more, "f.yaml").variants

    one = variants("")
    two = variants("variants: {plain: {}, other: {services: {api: {instances: 2}}}}\n")
    turned = variants("variants: {plain: {}, other: {services: {api: {instances: 2}}}}\nbaseline: other\n")
    assert (one, two, turned) == (("baseline",), ("plain", "other"), ("other", "plain"))


def test_claims_have_an_effect() -> None:
    claims = [
        "p99 < 9ms",
        "p99 < 8ms",
        "p99 <= 9ms",
        "p95 < 9ms",
        "users.p99 < 9ms",
        "{variant: plain, that: p99 < 9ms}",
        "{variant: plain, that: p99 < 90% of other}",
        "{after: 1s, that: p99 < 9ms}",
        "{before: 1s, that: p99 < 9ms}",
        "{title: Fast, that: p99 < 9ms}",
    ]
    read = [load_text(f"{cases.VARIED}expect: [{claim}]\n", "f.yaml").expectations for claim in claims]
    for one, other in combinations(read, 2):
        assert [replace(claim, text="") for claim in one[0].claims] != [
            replace(claim, text="") for claim in other[0].claims
        ] or one[0].variant != other[0].variant


def test_adjustable_settings_have_an_effect() -> None:
    """In the scenario, and not in what is simulated."""
    ways = ["run.load: 50%..300%", "run.load: 50%..200%", "run.load: {log: 50%..300%}", "Users: {run.load: 50%..300%}"]
    read = [load_text(f"{PLAIN}play: {{{way}}}\n", "f.yaml") for way in ways]
    assert all(one.play != other.play and one.models == other.models for one, other in combinations(read, 2))


def test_a_shorter_run_may_lose_claims_about_its_end() -> None:
    text = f"{cases.VARIED}expect: [p99 < 9ms, {{after: 1s, that: p99 < 9ms}}]\n"
    assert [len(load_text(text, "f.yaml", overrides).expectations) for overrides in ((), ["run.duration=900ms"])] == [
        2,
        1,
    ]


def test_included_files_have_an_effect(tmp_path: Path) -> None:
    (tmp_path / "s.yaml").write_text(f"include: more.yaml\n{PLAIN}")
    seen = set()
    for seed in (1, 2):
        (tmp_path / "more.yaml").write_text(f"run: {{seed: {seed}}}\n")
        scenario = load(tmp_path / "s.yaml")
        seen.add(simulated(scenario.resolve("baseline"), tmp_path))
        assert scenario.files["more.yaml"] == f"run: {{seed: {seed}}}\n"
    assert len(seen) == 2
