"""A variant's dotted key for a single setting means what it means in an override from Python."""

import jsonschema
import pytest
import yaml

import sim
from sim.scenario.editing.editing import edited_scenario

pytestmark = pytest.mark.quick

SHOP = """\
services: {api: {instances: 2, steps: [{cpu: 1ms}, {io: 2ms}]}}
traffic: {users: {to: api, arrivals: poisson(20/s), timeout: 1s, retry: {attempts: 2, backoff: 10ms}}}
variants: {plain: {}, other: {%s}}
"""


@pytest.mark.parametrize(
    "change",
    [
        "services.api.replicas=3",
        "services.api.steps.1.io=5ms",
        "traffic.users.retry=null",
        "traffic.users.retry={attempts: 3}",
        "services.api.cores=2",
        "run.load=50%",
    ],
)
def test_the_model_is_that_of_the_override(change: str) -> None:
    model, plain = (
        sim.load_text(SHOP % change.replace("=", ": "), "s.yaml").resolve("other"),
        sim.load_text(SHOP % "", "s.yaml"),
    )
    assert model == plain.resolve("other", [change]) != plain.resolve("other")


@pytest.mark.parametrize(
    "entry, message",
    [
        ("run.seed: 2", "cannot be changed by a variant"),
        ("services.apy.instances: 3", "did you mean api"),
        ("services..instances: 3", "has an empty part"),
        ("services.api.instances: -1", "variants.other.services.api.instances: got -1"),
    ],
)
def test_an_error_names_the_line(entry: str, message: str) -> None:
    with pytest.raises(sim.DsimError, match=f"s.yaml:3: .*{message}"):
        sim.load_text(SHOP % entry, "s.yaml")


def test_edits_and_the_schema_know_dotted_keys() -> None:
    text = SHOP % "services.api.instances: 3"
    edited, _ = edited_scenario(sim.load_text(text, "s.yaml"), "other", {"services.api.instances": "5"})
    assert edited.text == SHOP % "services.api.instances: 5"
    jsonschema.Draft202012Validator(sim.schema()).validate(yaml.safe_load(text))


def test_the_title_of_the_first_variant_does_not_replace_that_of_the_scenario() -> None:
    shop = yaml.safe_load(SHOP % "") | {"title": "Shop", "variants": {"old": {"title": "Today"}, "new": {}}}
    scenario = sim.load(shop)
    assert (scenario.title, scenario.models["old"].title) == ("Shop", "Today")
    assert sim.load(shop, {"title": "Given"}).title == "Given"
