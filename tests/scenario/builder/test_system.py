"""A `System` is an ordinary scenario, and the public functions accept Python's own values."""

import inspect
import json
from annotationlib import Format, get_annotations
from datetime import timedelta
from pathlib import Path

import networkx as nx
import numpy as np
import pandas as pd
import pytest

import sim
from sim import build
from sim.build import call, cpu, exponential, poisson
from sim.scenario.gallery import gallery_scenarios
from sim.scenario.resolved import model_to_plain_data
from sim.scenario.variants.ranges import read_ranges
from tests.ui.page.html_report.test_report import held
from tools.reference import builder

TEXT = """\
scenario: shop
run: {duration: 4s, replications: 2}

services:
  db: {instances: 2, cpu: exponential(2ms)}
  web: {steps: [{cpu: 1ms}, {call: db, timeout: 100ms}]}

traffic:
  users: {to: web, arrivals: poisson(50/s)}
"""


@pytest.fixture
def shop() -> sim.System:
    system = sim.System("shop", run={"duration": "4s", "replications": 2})
    db = system.service("db", instances=2, cpu=exponential("2ms"))
    web = system.service("web", steps=[cpu("1ms"), call(db, timeout="100ms")])
    system.traffic("users", to=web, arrivals=poisson("50/s"))
    return system


def models(scenario) -> dict:
    return {name: model_to_plain_data(model) for name, model in sim.load(scenario).models.items()}


def test_a_system_gives_the_text_and_the_results_of_its_file(shop) -> None:
    assert shop.to_yaml() == TEXT
    expected = sim.run(sim.load_text(TEXT, "shop.yaml"), workers=1).summary()
    for given in (shop, shop.to_dict(), sim.load(shop)):
        assert sim.run(given, workers=np.int64(1), seed=np.int64(1)).summary().equals(expected)


@pytest.mark.parametrize("name", gallery_scenarios())
def test_every_bundled_scenario_can_be_loaded_and_rebuilt_by_calls(name: str, monkeypatch) -> None:
    original = sim.load(name)
    document = sim.System.load(original).to_dict()
    sections = {section: document.pop(section, {}) for section in builder.METHODS}
    claims, title = document.pop("expect", []), document.pop("scenario")
    system = sim.System(title, **document)
    for section, entries in sections.items():
        for entry, keys in entries.items():
            if section == "stores":
                system.store(entry, keys)
            elif section == "variants":
                system.variant(entry, keys)
            else:
                arguments = {builder.argument_name(key): value for key, value in keys.items()}
                getattr(system, builder.METHODS[section])(entry, **arguments)
    for claim in claims:
        system.expect(**claim if isinstance(claim, dict) else {"that": claim})
    monkeypatch.chdir(original.file.folder)
    rebuilt = system.to_scenario()
    assert models(rebuilt) == models(original)
    assert (rebuilt.variants, rebuilt.texts) == (original.variants, original.texts)
    assert len(rebuilt.expectations) == len(original.expectations)


def test_a_new_key_needs_no_second_definition() -> None:
    schema = json.loads((builder.ROOT / "scenarios/schema.json").read_text("utf-8"))
    schema["$defs"]["ServiceForm"]["properties"]["colour"] = {"type": "string", "description": "its paint"}
    text = "".join(builder.modules(schema).values())
    assert "colour: 'str | None' = None" in text and "colour: its paint" in text


@pytest.mark.parametrize(
    "built, written",
    [
        (build.uniform(100), "uniform(100)"),
        (build.uniform("1ms", "2ms"), {"uniform": {"low": "1ms", "high": "2ms"}}),
        (build.constant(rate="5/s"), {"constant": {"rate": "5/s"}}),
        (build.percentiles(p50="1ms", p99_9="1s"), {"percentiles": {"p50": "1ms", "p99.9": "1s"}}),
        (build.parallel([call("a")], optional=True), {"parallel": {"of": [{"call": "a"}]}, "optional": True}),
        (build.select("jobs", else_=[]), {"select": {"send": "jobs", "else": []}}),
    ],
)
def test_functions_return_the_syntax_of_files(built, written) -> None:
    assert built == written


@pytest.mark.parametrize(
    "time", ["1e-05s", "1.0E-5s", timedelta(microseconds=10), np.timedelta64(10_000, "ns"), pd.Timedelta("10us")]
)
def test_durations_convert_at_any_depth(shop, time) -> None:
    expected = models(sim.load(shop, ["services.db.cpu=10us"]))
    assert models(sim.load(shop, {"services.db": {"instances": np.int64(2), "cpu": time}})) == expected
    shop.set({"services.db.cpu": build.constant(time)})
    assert models(shop) == expected
    assert sim.start(shop).advance(time).end_s == 1e-5


@pytest.mark.parametrize("values", [range(9, 12), np.arange(9, 12), pd.Series([9, 10, 11]), {11, 10, 9}])
def test_a_range_is_any_collection(values) -> None:
    assert read_ranges({"key": values}) == read_ranges(["key=9..11"])


def test_every_function_with_a_scenario_declares_all_its_forms() -> None:
    functions = [value for name in sim.__all__ if inspect.isfunction(value := getattr(sim, name))]
    declared = {get_annotations(function, format=Format.STRING).get("scenario") for function in functions}
    assert {None, "ScenarioLike"} <= declared <= {None, "ScenarioLike", "ScenarioLike | Results", "ScenarioLike | None"}


def test_a_cell_can_run_twice_and_a_copy_is_independent(shop) -> None:
    other = shop.copy()
    for count in (3, 4):
        other.service("db", instances=count, cpu="1ms")
        other.expect("p99 < 1s")
    assert other.to_dict()["services"]["db"] == {"instances": 4, "cpu": "1ms"}
    assert other.to_dict()["expect"] == ["p99 < 1s"]
    assert shop.to_yaml() == TEXT


def test_a_variant_deletes_with_none_and_takes_dotted_keys(shop) -> None:
    shop.failure("dies", crash="db-1", at="1s", for_="1s")
    shop.variant("plain")
    shop.variant("safe", {"services.db.instances": 3}, failures=None)
    found = [(len(form.failures), form.services["db"].instances) for form in sim.load(shop).forms.values()]
    assert found == [(1, 2), (0, 3)]


def test_loading_keeps_overrides_or_refuses_them(shop) -> None:
    changed = sim.load(shop, {"services.db.instances": 5})
    assert models(sim.System.load(changed)) == models(changed)
    shop.variant("large", services={"db": {"instances": 9}})
    with pytest.raises(sim.DsimError, match="conflicts with the variant large"):
        sim.System.load(sim.load(shop, {"services.db.instances": 5}))


@pytest.mark.quick
def test_the_data_files_of_an_include_are_found_from_another_folder(tmp_path: Path) -> None:
    for folder in ("parts", "out"):
        (tmp_path / folder).mkdir()
    (tmp_path / "parts/times.csv").write_text("3ms\n5ms\n")
    (tmp_path / "parts/base.yaml").write_text(TEXT.replace("exponential(2ms)", "empirical(times.csv)"))
    (tmp_path / "main.yaml").write_text("include: parts/base.yaml\n")
    saved = sim.load(sim.new(tmp_path / "out/copy", sim.System.load(tmp_path / "main.yaml")))
    assert saved.forms["baseline"].services["db"].cpu.mean() == pytest.approx(0.004)


def test_graphs_give_services_or_a_network(shop) -> None:
    graph = nx.DiGraph()
    graph.add_nodes_from([("db", {"instances": 2, "cpu": exponential("2ms")}), ("web", {"cpu": "1ms"})])
    graph.add_edge("web", "db", timeout=timedelta(seconds=0.1))
    assert sim.System.from_graph(graph).to_dict()["services"] == shop.to_dict()["services"]
    links = nx.Graph([("a", "b", {"latency": "1ms"})])
    assert sim.System.from_graph(links).to_dict()["network"] == {"topology": sim.network.from_graph(links)}


def forward(request):
    yield request.call("db")
    yield request.timeout(0.25)


@pytest.mark.parametrize("calls", [["db"], [call("db", timeout="1s")], {"db": {"timeout": "1s"}}])
@pytest.mark.parametrize("keys", [{"handler": forward}, {"endpoints": {"get": forward}}])
def test_a_function_is_a_handler_or_an_endpoint(shop, keys, calls) -> None:
    shop.service("db", io="100ms")
    shop.service("web", **keys, calls=calls)
    assert sim.run(shop, workers=1).summary()["latency_mean_s"].item() == pytest.approx(0.35)


@pytest.mark.quick
@pytest.mark.parametrize(
    "mistake, message",
    [
        (lambda shop: shop.service("db", instances=-1, cpu="1ms"), r'^service\("db"\), instances: got -1'),
        (lambda shop: shop.service("db", cpu=2), r'^service\("db"\), cpu: got 2.* no unit'),
        (lambda shop: shop.failure("f", crash="db-1", at="1s", for_="x"), r'^failure\("f"\), for_: got x'),
        (lambda shop: shop.service("db", cpu=object()), "cpu: got an object of type object"),
        (lambda shop: shop.service("db", cpu=exponential), "call it"),
        (lambda shop: shop.service("db", cpu=np.timedelta64(3)), "must be a duration"),
        (lambda shop: shop.service("db", forward, cpu="1ms"), "both handler and cpu"),
        (lambda shop: shop.service("db"), r'write e.g. cpu="exponential\(5ms\)"$'),
        (lambda shop: shop.service("db", cpu="1ms..2ms"), '{"uniform": {"low": "1ms", "high": "2ms"}}.* sim.sweep'),
        (lambda shop: shop.service("db", cpu="1ms", concurrency={"threads": {}}), 'write e.g. "workers": 64$'),
        (lambda shop: shop.set({"traffic": None}), "has no traffic"),
        (lambda shop: sim.load(shop, {"services.db.instances": -1}), "^services.db.instances: got -1"),
        (lambda shop: sim.System("shop.yaml"), "System.load"),
    ],
)
@pytest.mark.filterwarnings("ignore:The 'generic' unit:DeprecationWarning")  # NumPy's, of a timedelta without a unit
def test_errors_name_the_argument(shop, mistake, message: str) -> None:
    with pytest.raises(sim.DsimError, match=message) as caught:  # noqa: PT012
        mistake(shop)
        sim.load(shop)
    assert not any(part in str(caught.value) for part in ("\n", ".yaml", "--"))


@pytest.mark.slow
def test_searches_and_reports_take_python_values(shop, tmp_path: Path) -> None:
    sizes = {"services.db.instances": np.arange(1, 3)}
    shop.expect("p50 < 1s")
    assert sim.check(shop, budget=timedelta(seconds=30), workers=1).status == "holds"
    assert len(sim.trace(shop, to_s=timedelta(seconds=1)).spans) == len(sim.trace(shop, to_s=1.0).spans)
    assert sim.run(sim.load(shop, "run.seed=2"), variants="baseline", workers=1).runs[0].seed == 2
    as_text = sim.least(shop, "p50 < 1s", "services.db.instances=1..2", workers=1)
    assert str(sim.least(shop, "p50 < 1s", sizes, seed=np.int64(1), workers=1)) == str(as_text)
    page = sim.report(shop, tmp_path / "a.html", over=sizes, workers=1)
    assert "services.db.instances" in str(held(page.read_text("utf-8")))
    assert "shop" in sim.report(sim.run(shop, workers=1), tmp_path / "b.html").read_text("utf-8")


@pytest.mark.parametrize("gap", [build.uniform("1s", "3s"), build.lognormal("2s", 1), exponential("2s"), "2s"])
def test_the_gaps_of_arrivals_may_have_any_distribution(gap):
    system = sim.System()
    desk = system.service("desk", io=build.buckets({"0.1s": 5, "0.2s": 10}))
    system.traffic("users", to=desk, arrivals=build.renewal(gap))
    assert sim.explain(system).source("users").rate_per_s == pytest.approx(0.5)
