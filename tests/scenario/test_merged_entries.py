"""In a variant, a dotted key that names a whole entry merges as its nested spelling does, unless `replace` names it."""

from functools import reduce

import jsonschema
import pytest
import yaml

import sim
from sim.scenario.editing.drafts import Draft
from sim.scenario.editing.editing import edited_scenario
from sim.scenario.variants.includes import read_document

pytestmark = pytest.mark.quick

SHOP = """\
scenario: shop
run: {duration: 10s, replications: 2}
nodes: {app: {count: 2, cores: 4}, data: {count: 3}}
registry: {consul: {nodes: data, interval: 2s}}
stores: {db: {postgres: {nodes: data, replicas: 2}}, hot: redis}
services:
  api:
    nodes: app
    instances: 2
    steps: [{call: db.read}, {call: hot.get}, {call: cart}]
    calls: {cart: {timeout: 1s, retry: {attempts: 2, backoff: 5ms}}, db.read: {timeout: 2s, balance: random}}
  cart: {nodes: app, instances: 2, cpu: 1ms}
traffic: {users: {to: api, arrivals: poisson(20/s), timeout: 3s, key: uniform(10)}}
failures: {down: {at: 2s, for: 1s, crash: cart-1}}
"""
ENTRIES = [
    (("nodes", "app"), {"count": 3}),
    (("nodes", "app"), {"cores": None}),
    (("services", "cart"), {"replicas": 3}),
    (("services", "cart"), {"steps": [{"io": "2ms"}]}),
    (("traffic", "users"), {"timeout": "2s"}),
    (("traffic", "robots"), {"to": "cart", "arrivals": "poisson(1/s)"}),
    (("registry", "consul"), {"interval": "1s"}),
    (("registry", "etcd"), {"lease": "5s"}),
    (("stores", "db"), {"postgres": {"replicas": 1}}),
    (("stores", "db", "postgres"), {"replicas": 1}),
    (("stores", "hot", "redis"), {"replicas": 1}),
    (("services", "api", "calls", "cart"), {"retry": {"attempts": 3}}),
    (("services", "api", "calls", "cart"), {"hedge": {"after": "5ms"}}),
    (("services", "api", "calls", "db.read"), {"timeout": "1s"}),
]


def nested(path, value):
    return reduce(lambda below, key: {key: below}, reversed(path), value)


def text_with(variant, rest=SHOP):
    written = yaml.safe_dump(variant, default_flow_style=True, width=999, sort_keys=False)
    return f"{rest}variants:\n  plain: {{}}\n  other: {written}"


def load(variant, rest=SHOP):
    return sim.load_text(text_with(variant, rest), "shop.yaml")


def model(variant):
    return load(variant).models["other"]


def test_a_variant_that_adds_a_machine_keeps_the_cores():
    text = """
    run: {duration: 10s, replications: 2}
    nodes: {app: {count: 2, cores: 4}}
    services: {api: {nodes: app, instances: 2, cpu: 20ms}}
    traffic: {users: {to: api, arrivals: poisson(200/s), timeout: 1s}}
    variants: {three: {nodes.app: {count: 3}, services.api.instances: 3}}
    """
    scenario = sim.load(yaml.safe_load(text))
    assert not scenario.notes
    assert sim.run(scenario, workers=1).select().table(["errors"])["value"].iloc[0] == 0.0


@pytest.mark.parametrize("path, value", ENTRIES)
def test_both_spellings_give_one_model(path, value):
    dotted = load({".".join(path): value})
    assert dotted.models["other"] == model(nested(path, value)) != model({})
    assert not [note for note in dotted.notes if "whole mapping" in note.what]


def test_a_registry_that_the_file_only_names_takes_settings():
    rest = SHOP.replace("{consul: {nodes: data, interval: 2s}}", "consul")
    dotted = load({"registry.consul": {"interval": "1s"}}, rest)
    assert dotted.models == load({"registry": {"consul": {"interval": "1s"}}}, rest).models


def test_the_builder_merges_too():
    system = sim.System.load(sim.load_text(SHOP, "shop.yaml"))
    system.variant("other", {"nodes.app": {"count": 3}})
    assert system.to_scenario().models["other"] == model({"nodes.app.count": 3})


@pytest.mark.parametrize(
    "key, value",
    [("failures.down", {"at": "3s", "crash": "cart-2"}), ("services.api.calls.cart.retry", {"attempts": 3})],
)
def test_a_fault_or_a_setting_is_replaced(key, value):
    assert model({key: value}) == load({}).resolve("other", [f"{key}:={value}"])


def test_a_plain_override_still_replaces_an_entry():
    assert load({}).resolve("other", ["nodes.app={count: 3}"]) == model({"nodes.app": {"count": 3, "cores": None}})


@pytest.mark.parametrize(
    "variant",
    [
        {"replace": ["nodes.app"], "nodes.app": {"count": 3}},
        {"replace": "nodes.app", "nodes": {"app": {"count": 3}}},
        {"replace": ["nodes.app"], "nodes.app.count": 3},
        {"replace": ["nodes"], "nodes.app": {"count": 3}, "nodes.data": {"count": 3}},
    ],
)
def test_replace_accepts_dotted_names(variant):
    assert model(variant) == load({}).resolve("other", ["nodes.app:={count: 3}"])
    jsonschema.Draft202012Validator(sim.schema()).validate(yaml.safe_load(text_with(variant)))


def test_replace_silences_the_warning_about_a_setting():
    key = "services.api.calls.cart.retry"
    warned, declared = load({key: {"attempts": 3}}), load({"replace": [key], key: {"attempts": 3}})
    assert warned.models == declared.models
    assert len(warned.notes) == len(declared.notes) + 1


@pytest.mark.parametrize(
    "variant, message",
    [
        ({"replace": ["nodes.data"], "nodes.app": {"count": 3}}, "got nodes.data; must be nodes.app"),
        ({"nodes.app": {"count": -1}}, "variants.other.nodes.app.count: got -1"),
        ({"services.apy.calls.cart": {"timeout": "1s"}}, "did you mean api"),
    ],
)
def test_an_error_names_the_line(variant, message):
    with pytest.raises(sim.DsimError, match=f"shop.yaml:17: .*{message}"):
        load(variant)


def test_a_merged_entry_pins_only_its_own_unknowns():
    unknowns = "unknowns: {nodes.app.cores: {pessimistic: 2}, nodes.app.count: {pessimistic: 1}}\n"
    (left,) = load({"nodes.app": {"count": 3}}, SHOP + unknowns).unknowns_in("other")
    assert left.key == "nodes.app.cores"


@pytest.mark.parametrize("dotted_included", [True, False])
@pytest.mark.parametrize("dotted_own", [True, False])
def test_a_file_overrides_the_variant_that_it_includes(dotted_included, dotted_own, tmp_path):
    def spelled(is_dotted, entry):
        return {"services.cart": entry} if is_dotted else {"services": {"cart": entry}}

    own = {"instances": 4, "steps": [{"io": "2ms"}]}
    included = spelled(dotted_included, {"instances": 3, "cores": 2, "cpu": "2ms"})
    kept = {"replace": ["nodes.app"], "nodes.app": {"count": 3}, "traffic.users.timeout": "2s"}
    included |= {**kept, "services.cart.instances": 5}
    (tmp_path / "shop.yaml").write_text(text_with(included), "utf-8")
    (tmp_path / "own.yaml").write_text(text_with(spelled(dotted_own, own), "include: shop.yaml\n"), "utf-8")
    assert sim.load(tmp_path / "own.yaml").models["other"] == model({"services.cart": {"cores": 2, **own}, **kept})


@pytest.mark.parametrize("variant", [{"nodes.app": {"count": 3}}, {"nodes.app.count": 3}])
@pytest.mark.parametrize("change", [{"nodes.app": "{count: 5}"}, {"nodes.app.cores": "2"}, {"nodes.app.count": "4"}])
def test_a_slider_is_written_with_its_meaning(variant, change):
    scenario = load(variant)
    edited, _ = edited_scenario(scenario, "other", change)
    assert edited.models["other"] == scenario.resolve("other", change)
    assert edited.models["plain"] == scenario.models["plain"]


@pytest.mark.parametrize(
    "variant, edit, shared, plain, other",
    [
        ({}, ("cores", None), False, {"count": 2, "cores": 4}, {"count": 3}),
        ({}, ("count", None), False, {"count": 2, "cores": 4}, {"cores": 4}),
        ({}, ("count", 2), False, {"count": 2, "cores": 4}, {"count": 2, "cores": 4}),
        ({}, ("cores", 8), True, {"count": 2, "cores": 8}, {"count": 3, "cores": 8}),
        ({}, ("count", 5), True, {"count": 2, "cores": 4}, {"count": 5, "cores": 4}),
        ({"replace": ["nodes.app"]}, ("cores", 4), True, {"count": 2, "cores": 4}, {"count": 3, "cores": 4}),
    ],
)
def test_the_canvas_edits_a_merged_entry(variant, edit, shared, plain, other):
    text = text_with({"nodes.app": {"count": 3}, **variant})
    draft = Draft(text, lambda text: read_document(text, "shop.yaml", None).tree)
    edited = draft.edited("other", [(("nodes", "app", edit[0]), edit[1])], shared=shared)
    assert [edited.merged(name)["nodes"]["app"] for name in ("plain", "other")] == [plain, other]
