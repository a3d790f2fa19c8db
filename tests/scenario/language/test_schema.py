"""The JSON schema is complete, accepts valid scenarios and plugin names, and rejects most invalid scenarios."""

import json
import re
from functools import cache
from pathlib import Path
from typing import Any

import pytest
from jsonschema import Draft202012Validator
from pydantic import ValidationError

from sim.core.distributions import DISTRIBUTIONS
from sim.core.errors import ScenarioErrors
from sim.core.traffic import ARRIVALS
from sim.engine.measures import CLAIMED, MEASURES
from sim.engine.measures.names import claim_names
from sim.model.balancing import POLICIES
from sim.model.forms import STEP_FORMS, MistakeError
from sim.model.forms.declared import ARRIVAL, DISTRIBUTION, ClassFamily, canonical_example
from sim.scenario import load_text, schema
from sim.scenario.sections.document import FILE_ONLY, ScenarioForm
from sim.scenario.sections.expectations import parse_claims
from sim.scenario.yaml.reader import parse_yaml_value
from tests.scenario.files.texts import IDLE, INVALID, VALID, data_of, texts

ROOT = Path(__file__).parents[3]
GALLERY = {file.stem: file.read_text("utf-8") for file in sorted((ROOT / "scenarios").rglob("*.yaml"))}
ACCEPTED = texts(VALID) | texts(IDLE) | GALLERY
REFUSED = texts(INVALID)
LEAST_REFUSED = 0.85
"""Of those whose mistake shows when each value is read by itself. What names stand for, what does not go together, and
what is in other files, no schema knows."""
VALIDATOR = Draft202012Validator(schema())


@cache
def as_json(text: str) -> Any:
    """What an editor validates. Raises ScenarioErrors."""
    tree, problems = parse_yaml_value(text, "f.yaml")
    if problems:
        raise ScenarioErrors([problem for _, problem in problems])
    return tree


def is_refused(text: str) -> bool:
    try:
        return not VALIDATOR.is_valid(as_json(text))
    except ScenarioErrors:
        return False


def shows_by_itself(text: str) -> bool:
    """Is a value wrong, whatever the names in the file stand for?"""
    try:
        values = {key: value for key, value in as_json(text).items() if key not in (*FILE_ONLY, "replace")}
    except ScenarioErrors, AttributeError:
        return False
    try:
        ScenarioForm.model_validate(values, context={"folder": INVALID})
    except ValidationError:
        return True
    return False


def complaints(text: str) -> list[str]:
    return [error.json_path for error in VALIDATOR.iter_errors(data_of(text))]


def scenario(section: str = "", *, services: str = "{api: {cpu: 5ms}}", users: str = "arrivals: poisson(9/s)") -> str:
    return f"scenario: s\nservices: {services}\ntraffic: {{users: {{to: api, {users}}}}}\n{section}"


@pytest.mark.slow
def test_the_schema_is_a_valid_json_schema() -> None:
    Draft202012Validator.check_schema(schema())


@pytest.mark.parametrize("name", ACCEPTED)
def test_the_schema_accepts_valid_scenarios(name: str) -> None:
    error = next(iter(VALIDATOR.iter_errors(as_json(ACCEPTED[name]))), None)
    assert error is None, f"{error.json_path}: {error.message[:300]}" if error else ""


@pytest.mark.slow
def test_the_schema_rejects_most_invalid_scenarios() -> None:
    shown = [name for name, text in REFUSED.items() if shows_by_itself(text)]
    passed = [name for name in shown if not is_refused(REFUSED[name])]
    share = 1 - len(passed) / len(shown)
    assert len(shown) > len(REFUSED) / 2
    assert share >= LEAST_REFUSED, f"{share:.1%} of {len(shown)} refused, but not {', '.join(passed)}"


def test_every_reference_resolves_and_every_definition_is_used() -> None:
    written = schema()
    text = json.dumps(written)
    assert "x-schema-of" not in text
    assert set(re.findall(r'"#/\$defs/([\w.]+)"', text)) == set(written["$defs"])


def test_the_schema_has_every_registered_name() -> None:
    text = json.dumps(schema())
    for registry in (POLICIES, DISTRIBUTIONS, ARRIVALS, STEP_FORMS, CLAIMED):
        assert all(name in text for name in registry)


def is_claim(text: str) -> bool:
    try:
        return bool(parse_claims(text))
    except MistakeError:
        return False


def test_the_schema_and_the_parser_accept_the_same_names_of_metrics() -> None:
    validator = Draft202012Validator(schema()["$defs"]["Claim"])  # anew, with the measures of plugins
    columns = (name for name in MEASURES if "." not in name)  # a claim would read the others as a subject and a name
    claims = [
        f"{name} < 50% of plain"
        for name in (*claim_names(), *columns, "within_1.5s", "p99.9", "p99.9_ok", "latency_p98_s")
    ]
    assert not [claim for claim in claims if validator.is_valid(claim) != is_claim(claim)]
    assert not complaints(scenario("expect: [latency_p99_s < 1s and users.latency_mean_s < 5ms]"))
    assert complaints(scenario("expect: [latency_p99_s < 1%]"))


def test_defaults_are_shown_in_the_syntax_of_scenarios() -> None:
    defaults = re.findall(r'"x-defaults": (\{.*?"\})', json.dumps(schema(), ensure_ascii=False))
    assert not [text for text in defaults if re.search(r"[A-Z]\w+\(|…", text)]
    assert '{"": "{initial: 1s, factor: 2, max: 10min, jitter: full, spread: 0s}"}' in defaults


@pytest.mark.parametrize("balance", ["my_policy", "{my_policy: {}}", "{my_policy: {patience: 5ms}}"])
def test_the_schema_accepts_a_plugin_policy(balance: str) -> None:
    assert not complaints(scenario(users=f"arrivals: poisson(9/s), balance: {balance}"))


@pytest.mark.parametrize(
    "balance", ["{power_of_two: {choice: 2}}", "weighted_round_robin", "{a: {}, b: {}}", "my policy"]
)
def test_a_known_policy_is_still_validated(balance: str) -> None:
    assert complaints(scenario(users=f"arrivals: poisson(9/s), balance: {balance}"))


@pytest.mark.parametrize(
    "patch",
    [
        "{services: {api: {cpu: {constant: null, exponential: 5ms}}}}",
        "{services: {api: null, web: {steps: [{call: api}]}}}",
        "{traffic: {users: {arrivals: {poisson: {rate: 7/s}}, retry: {attempts: 2}}}}",
        "{replace: [services], services: {api: {io: 5ms}}}",
        "{title: Another way, run: {warmup: 3s}}",
        "{network: {across_zones: {latency: {lognormal: {cv: 0.5}}}}}",
    ],
)
def test_variants_are_patches(patch: str) -> None:
    assert not complaints(scenario(f"variants: {{plain: {{}}, other: {patch}}}"))


@pytest.mark.parametrize(
    "patch",
    [
        "{services: {api: {cpu: {exponentail: 5ms}}}}",
        "{servces: {}}",
        "{run: {seed: 7}}",
        "{run: {duration: 5}}",
        "{services: {api: {steps: [{call: null}]}}}",
        "{replace: [cpu]}",
        "null",
    ],
)
def test_patches_are_checked(patch: str) -> None:
    assert complaints(scenario(f"variants: {{plain: {{}}, other: {patch}}}"))


def test_a_file_that_includes_others_need_not_be_complete() -> None:
    assert not complaints("include: parts/shop.yaml\nfailures: null\nservices: {api: {instances: 3}}")
    assert complaints("include: parts/shop.yaml\nservices: {api: {instances: -3}}")
    assert complaints("include: parts/shop.yaml\nservcies: {}")
    assert complaints("services: {api: {cpu: 5ms}}")


@pytest.mark.parametrize("family", [DISTRIBUTION, ARRIVAL], ids=lambda family: family.noun)
def test_the_examples_in_error_messages_are_valid(family: ClassFamily) -> None:
    """`write e.g.` of every distribution and arrival process: by the reader, but for files, and by the schema."""
    for cls in family.entries.values():
        example = canonical_example(cls)
        text = (
            scenario(users=f"arrivals: {example}")
            if family is ARRIVAL
            else scenario(services=f"{{api: {{cpu: {example}}}}}")
        )
        assert not complaints(text), example
        if "data.csv" not in example:
            load_text(text, "f.yaml")
