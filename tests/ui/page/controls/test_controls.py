"""The adjustable settings (knobs) that the page offers."""

from dataclasses import replace
from typing import Any

import pytest

from sim.core.plugins import load_plugin
from sim.scenario import load, load_text
from sim.scenario.gallery import gallery_scenarios, plugins_of
from sim.scenario.variants.ranges import read_range
from sim.ui.page.controls.knobs import control_for_range, variant_controls
from sim.ui.page.controls.labels import AS_IT_IS, key_display_label, short_labels, value_label, value_labels

SHOP = """\
scenario: s
run: {duration: 10s}
defaults: {calls: {timeout: 200ms}}
services:
  shop: {instances: 2, steps: [{cpu: 1ms}, {call: db}]}
  db: {instances: 3, io: 5ms}
traffic: {users: {to: shop, arrivals: poisson(80/s)}}
"""


def knobs_by_key(text: str, variant: str = "baseline") -> dict[str, dict[str, Any]]:
    return {knob["key"]: knob for knob in variant_controls(load_text(SHOP + text, "f.yaml"), variant)}


def labels(knob: dict[str, Any]) -> list[str]:
    return [position["label"] for position in knob["positions"]]


def test_declared_knobs_come_first_and_have_the_file_s_own_value() -> None:
    spread = "Spread: {traffic.users.balance: [random, round_robin]}"
    found = knobs_by_key(f"play: {{defaults.calls.timeout: 15ms..1s, services.db.instances: 1..8, {spread}}}")
    timeout, instances, balance, load_ = found.values()
    assert (timeout["label"], timeout["kind"], timeout["why"]) == ("Timeout", "slider", "declared")
    assert timeout["positions"][timeout["at"]] == {"value": "200ms", "label": "200 ms"}
    assert 10 <= len(timeout["positions"]) <= 60
    assert labels(timeout)[0] == "15 ms"
    assert labels(instances) == list("12345678")
    assert instances["at"] == 2
    assert (balance["label"], balance["kind"], labels(balance), balance["at"]) == (
        "Spread",
        "choice",
        ["random", "round robin"],
        1,
    )
    assert (load_["key"], load_["label"], load_["why"]) == ("run.load", "Users", "load")
    assert load_["positions"][load_["at"]] == {"value": "100%", "label": "80/s"}


def test_the_files_own_value_is_added_to_a_range_that_skips_it() -> None:
    knob = knobs_by_key("play: {services.db.instances: [2, 4, 8], defaults.calls.timeout: 1s..2s}")
    assert labels(knob["services.db.instances"]) == ["2", "3", "4", "8"]
    assert labels(knob["defaults.calls.timeout"])[:2] == ["200 ms", "1 s"]


def test_where_variants_differ_each_offers_the_others_values() -> None:
    variants = (
        "variants: {plain: {}, tried: {services: {shop: {calls: {db: {retry: {attempts: 3}}}}}},"
        " wide: {services: {db: {instances: 6}, log: {cpu: 1ms}}, traffic: {staff: {to: log, arrivals: poisson(1/s)}}}}"
    )
    plain, tried = knobs_by_key(variants, "plain"), knobs_by_key(variants, "tried")
    assert list(plain) == ["run.load", "services.shop.calls.db.retry", "services.db.instances"]
    assert labels(plain["services.shop.calls.db.retry"]) == ["1", "3"]
    assert [by_key["services.shop.calls.db.retry"]["at"] for by_key in (plain, tried)] == [0, 1]
    assert labels(plain["services.db.instances"]) == ["3", "6"]


def test_labels_are_as_short_as_they_can_be() -> None:
    keys = ["defaults.calls.timeout", "traffic.users.timeout", "services.shop.calls.db.retry", "services.db.instances"]
    assert short_labels(keys) == ["Timeout (calls)", "Timeout (users)", "Tries", "Instances of db"]


def test_a_knob_without_effect_in_a_variant_is_left_out_there() -> None:
    scenario = load("quickstart")
    by_variant = {v: {knob["key"] for knob in variant_controls(scenario, v)} for v in scenario.variants}
    assert "defaults.calls.balance" in by_variant["microservices"] - by_variant["monolith"]


@pytest.mark.parametrize(
    "name, variant, key, shown",
    [
        ("three-nines", "one_zone", "stores.orders.postgres@17.replicas", "1"),
        ("failover-far-away", "quick", "stores.main.postgres.ttl", "30 s"),
        ("go-micro", "as_shipped", "registry.go_micro.cache", "1 min"),
        ("dead-connection", "defaults", "services.client.calls.api.transport.grpc-go.keep_alive", "2 h"),
    ],
)
def test_a_control_of_an_absent_key_shows_its_default(name: str, variant: str, key: str, shown: str) -> None:
    knob = next(knob for knob in variant_controls(load(name), variant) if knob["key"] == key)
    assert labels(knob)[knob["at"]] == shown


@pytest.mark.slow
@pytest.mark.parametrize("name", gallery_scenarios())
def test_every_control_of_the_gallery_shows_the_simulated_value(name: str) -> None:
    for plugin in plugins_of(gallery_scenarios()[name]):
        load_plugin(plugin)
    scenario = load(name)
    for variant in scenario.variants:
        model = scenario.resolve(variant)
        for knob in variant_controls(scenario, variant):
            shown = knob["positions"][knob["at"]]
            assert labels(knob).count(shown["label"]) == 1, (variant, knob)
            if shown["value"] == AS_IT_IS:
                assert shown["label"] == "not set", (variant, knob)
            else:
                written = scenario.changed({knob["key"]: shown["value"]}, [variant]).resolve(variant)
                assert replace(written, run=replace(written.run, spans=model.run.spans)) == model, (variant, knob)


def test_positions_beyond_what_can_run_are_left_out() -> None:
    scenario = load_text(f"{SHOP}failures: {{x: {{at: 4s, crash: db-3}}}}", "f.yaml")
    knob = control_for_range(scenario, "baseline", read_range("services.db.instances", "1..8", fine=True), "matters")
    assert knob is not None
    assert labels(knob) == list("345678")


@pytest.mark.parametrize(
    "key, value, expected",
    [
        ("services.shop.calls.db.timeout", "0.25s", "Timeout of calls to db: 250 ms"),
        ("services.shop.calls.db.retry", "none", "Tries per call to db: 1"),
        ("services.shop.calls.db.retry", "{attempts: 3}", "Tries per call to db: 3"),
        ("traffic.users.balance", "power_of_two", "Balancing of users: power of two"),
        ("traffic.users.balance", "least_outstanding", "Balancing of users: least outstanding"),
        ("nodes.app.count", "12", "Machines of app: 12"),
        ("network.across_zones.latency", "exponential(1ms)", "Latency between zones: 1 ms on average"),
        ("services.db.concurrency.threads.queue", "10k", "Queue limit of db: 10,000"),
        ("traffic.users.retry.backoff.factor", "2", "Backoff factor of users: 2"),
        ("network.across_regions", "{latency: 35ms}", "Network between regions: latency 35 ms"),
        ("run.load", "150%", "Load: 150 %"),
    ],
)  # fmt: skip
def test_keys_and_values_have_readable_labels(key: str, value: str, expected: str) -> None:
    assert f"{key_display_label(key)}: {value_label(key, value)}" == expected


def test_retry_settings_that_differ_only_in_attempts_are_labelled_by_number() -> None:
    values = [f"{{attempts: {count}, server: another}}" for count in (2, 4)]
    assert value_labels("traffic.users.retry", values) == ["2", "4"]


@pytest.mark.parametrize("arrivals, unit", [("poisson(50/s)", "/s"), ("{closed: {users: 50, think: 1s}}", "")])
@pytest.mark.parametrize("load, shown", [("100%", 50), ("80%", 40), ("120%", 60)])
def test_the_load_of_the_file_counts_once_in_its_slider(arrivals: str, unit: str, load: str, shown: int) -> None:
    text = (
        f"services: {{api: {{cpu: 1ms}}}}\ntraffic: {{users: {{to: api, arrivals: {arrivals}}}}}\nrun: {{load: {load}}}"
    )
    (slider,) = (knob for knob in variant_controls(load_text(text, "s"), "baseline") if knob["key"] == "run.load")
    labels = {position["value"]: position["label"] for position in slider["positions"]}
    assert (labels[load], labels["200%"]) == (f"{shown}{unit}", f"100{unit}")
