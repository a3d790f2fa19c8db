"""The resolved model as plain data: complete, explicit in its units, and nothing but data."""

import dataclasses
import inspect
import json
import re
from collections.abc import Iterator
from functools import cache
from typing import Any

import numpy as np

from sim import model as machine
from sim.core.distributions import DISTRIBUTIONS
from sim.core.parameters import Parameterized
from sim.core.traffic import ARRIVALS
from sim.model import ClientGroup, Fault, Model
from sim.model.forms import STEP_FORMS
from sim.scenario import load, load_text
from sim.scenario.gallery import gallery_scenarios
from sim.scenario.resolved import model_to_plain_data, model_to_yaml
from sim.systems.failures import FAULT_FORMS
from sim.systems.failures.clock_jump import ClockJump
from sim.systems.failures.common_cause import Together
from tests.scenario.files.texts import VALID, data_of, texts
from tests.systems.failures.kinds import fault_classes


@cache
def models() -> list[Model]:
    scenarios = [load_text(text, f"{name}.yaml", folder=VALID) for name, text in texts(VALID).items()]
    scenarios += [load(gallery_scenarios()[name]) for name in ("double-charge", "outbox", "saga")]
    return [scenario.resolve(name) for scenario in scenarios for name in scenario.variants]


def exported_fields(thing: Any) -> list[dataclasses.Field]:
    """A model's claims are questions about it, and no part of the system."""
    return [field for field in dataclasses.fields(thing) if (type(thing), field.name) != (Model, "_claims")]


def objects_in(value: Any) -> Iterator[Any]:
    """Every dataclass object in a value."""
    if dataclasses.is_dataclass(value):
        yield value
        for field in exported_fields(value):
            yield from objects_in(getattr(value, field.name))
    elif isinstance(value, tuple | list):
        for item in value:
            yield from objects_in(item)
    elif isinstance(value, dict):
        yield from objects_in(list(value.values()))


def keys_in(value: Any) -> Iterator[str]:
    if isinstance(value, dict):
        yield from value
        for item in value.values():
            yield from keys_in(item)
    elif isinstance(value, list):
        for item in value:
            yield from keys_in(item)


def test_the_valid_scenarios_cover_every_model_class() -> None:
    """So that the tests below say something about all of them, but for behaviours, which need a plugin, and what only
    they can see."""
    seen = {type(thing) for model in models() for thing in objects_in(model)}
    declared = {cls for cls in vars(machine).values() if inspect.isclass(cls) and dataclasses.is_dataclass(cls)}
    declared = {cls for cls in declared if cls.__module__ == "sim.model"} - {Fault}
    of_processes = "ClockDrift", "Duplicate", "Intercept", "Reorder"  # these scenarios have no process
    declared |= {kind for name, kind in fault_classes().items() if name not in of_processes}
    declared |= set(DISTRIBUTIONS.values())
    declared -= {ClockJump, Together, ClientGroup}
    assert declared | set(ARRIVALS.values()) <= seen, declared - seen
    kinds = {key for model in models() for key in keys_in(model_to_plain_data(model))}
    written_otherwise = {"publish", "select"}  # as a call to a broker, and as sends
    assert {*STEP_FORMS, *FAULT_FORMS} - {
        "behaviour",
        "clock_jump",
        "coroutine",
        "duplicate",
        "reorder",
        "intercept",
        "clock_drift",
    } - written_otherwise <= kinds


def test_the_resolved_model_is_plain_data() -> None:
    """JSON and YAML hold it, and give it back as it was. (YAML is slow, and shown every tenth.)"""
    for number, model in enumerate(models()):
        written = model_to_plain_data(model)
        assert json.loads(json.dumps(written, allow_nan=False)) == written, model.scenario
        if number % 10 == 0:
            assert data_of(model_to_yaml(model, 120)) == written, model.scenario


def test_the_plain_model_has_every_field_of_every_object() -> None:
    """Under its own name; of a distribution or an arrival process under the name that people write, with the unit."""
    for model in models():
        keys = set(keys_in(model_to_plain_data(model)))
        missing = [name for thing in objects_in(model) for name in fields_missing(thing, keys)]
        assert not missing, f"{model.scenario}, {model.variant}: {missing}"


def fields_missing(thing: Any, keys: set[str]) -> Iterator[str]:
    human = {p.attribute or name: name for name, p in getattr(thing, "parameters", {}).items()}
    for field in exported_fields(thing):
        names = {field.name}
        if isinstance(thing, Parameterized):
            name = human.get(field.name, field.name)
            names |= {name, f"{name}_s", f"{field.name}_count"}
        if not keys & names:
            yield f"{type(thing).__name__}.{field.name}"


def test_quantities_carry_their_unit() -> None:
    text = (
        "scenario: s\nservices: {api: {cpu: {lognormal: {mean: 8ms, cv: 0.3}}, io: {uniform: {low: 1ms, high: 2ms}}}}\n"
        "traffic: {users: {to: api, arrivals: poisson(30/min), timeout: 250ms}}\n"
    )
    model = model_to_plain_data(load_text(text, "f.yaml").resolve("baseline"))
    cpu, io = model["services"][0]["endpoints"][0]["steps"]
    assert cpu == {"cpu": {"work": {"lognormal": {"mean_s": 0.008, "cv": 0.3}}, "draw": "attempt"}}
    assert io["io"]["wait"] == {"uniform": {"low_s": 0.001, "high_s": 0.002}}
    assert model["sources"][0]["arrivals"] == {"poisson": {"rate_per_s": 0.5}}
    assert model["sources"][0]["policy"]["timeout_s"] == 0.25


def test_different_models_have_different_plain_data() -> None:
    """Equal plain data means an equal model: over all pairs of the valid scenarios."""
    written = [json.dumps(model_to_plain_data(model), sort_keys=True) for model in models()]
    for i, text in enumerate(written):
        assert [models()[i] == models()[j] for j in range(i)] == [text == written[j] for j in range(i)]


def test_text_of_included_files_is_plain_too() -> None:
    scenario = load(VALID / "include-variants.yaml")
    model = model_to_plain_data(scenario.resolve("large"))

    def types_in(value: Any) -> set[type]:
        below = value.values() if isinstance(value, dict) else value if isinstance(value, list) else []
        return {type(value), *(t for item in below for t in types_in(item))}

    assert types_in(model) <= {dict, list, str, int, float, bool, type(None)}
    values = [value for thing in objects_in(scenario.resolve("large")) for value in vars_of(thing)]
    assert {type(value) for value in values if isinstance(value, str)} == {str}


def vars_of(thing: Any) -> Iterator[Any]:
    for field in dataclasses.fields(thing):
        yield getattr(thing, field.name)


def test_recorded_values_are_inlined_or_identified_by_their_hash() -> None:
    given = load_text(
        "scenario: s\nservices: {api: {cpu: {empirical: {values: [1ms, 2ms]}}}}\n"
        "traffic: {users: {to: api, arrivals: poisson(1/s)}}\n",
        "f.yaml",
    )
    [cpu] = model_to_plain_data(given.resolve("baseline"))["services"][0]["endpoints"][0]["steps"]
    assert cpu["cpu"]["work"]["empirical"]["values_s"] == [0.001, 0.002]
    model = load(VALID / "include-with-files-beside-it.yaml").resolve("baseline")
    [cpu, _] = model_to_plain_data(model)["services"][0]["endpoints"][0]["steps"]
    recorded = cpu["cpu"]["work"]["empirical"]
    assert recorded["values_count"] == 3
    assert re.fullmatch("[0-9a-f]{32}", recorded["digest"])
    assert recorded["origin"].endswith("sizes.csv")
    assert not any(isinstance(value, np.ndarray) for value in recorded.values())
