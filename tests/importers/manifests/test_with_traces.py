"""Fitting a Compose file together with traces of the same system: both contribute, and observations take precedence."""

from pathlib import Path

import pytest
import yaml

import sim
from sim.answer.findings.remarks import remarks_on
from tests.importers.manifests.clusters import deployment, service, thing
from tests.importers.manifests.test_kubernetes import FULL

pytestmark = pytest.mark.slow

SHOP = Path(__file__).parents[3] / "scenarios" / "traces"


def test_the_collapse_of_the_real_shop_is_predicted_from_its_files_alone() -> None:
    """Of six real runs at 56 and 60 requests a second, two never came back."""
    found = sim.fit(SHOP)
    front = yaml.safe_load(found.text)["services"]["front"]
    assert front["calls"]["stock"] == {"timeout": "1s", "retry": {"attempts": 2}} and not found.warnings
    assert not any("wait for stock" in assumption.question for assumption in found.assumptions)
    at_60 = found.changed({"run.load": "296%", "run.duration": "150s"})
    told = remarks_on(sim.run(at_60, replications=16, workers=1), "baseline").alerts[0]
    assert "ends overloaded" in told and 1 <= int(told.split()[1]) <= 12


def test_observations_take_precedence_and_the_difference_is_reported(tmp_path) -> None:
    text = (SHOP / "compose.yml").read_text("utf-8").replace(":-4}", ":-8}").replace("replicas: 2", "replicas: 3")
    text = text.replace("STOCK_TIMEOUT: 1s", "STOCK_TIMEOUT: 100ms").replace("  payment:", "  billing:")
    (tmp_path / "compose.yaml").write_text(text.replace("  prices:", "  shop-prices:"))
    found = sim.fit(tmp_path, SHOP / "shop.jsonl.zst", same={"billing": "payment"})
    services = yaml.safe_load(found.text)["services"]
    workers = {
        name: service["concurrency"]["threads"]["workers"]
        for name, service in services.items()
        if "concurrency" in service
    }
    assert workers == {"front": 64, "catalog": 8, "prices": 16, "stock": 4, "payment": 16}
    assert services["catalog"]["instances"] == 2 and services["front"]["calls"]["stock"]["timeout"] == "none"
    assert [text.partition(" (")[0] for text in found.warnings] == [
        "front → stock: a response after 487 ms seen, a timeout of 100ms configured",
        "catalog: 2 instances seen, 3 configured",
        "stock: 4 threads seen, 8 configured",
    ]


def test_manifests_of_kubernetes_beside_traces(tmp_path) -> None:
    objects = [deployment("stock", main=FULL), service("stock"), deployment("catalog", replicas=3)]
    rule = {"route": [{"destination": {"host": "stock"}}], "retries": {"attempts": 1, "perTryTimeout": "1s"}}
    objects.append(thing("VirtualService", "stock", hosts=["stock"], http=[rule]))
    (tmp_path / "app.yaml").write_text(yaml.safe_dump_all(objects))
    found = sim.fit(tmp_path, SHOP / "shop.jsonl.zst")
    services = yaml.safe_load(found.text)["services"]
    policy = services["front"]["calls"]["stock"]
    assert (policy["timeout"], policy["retry"]) == ("1s", {"istio": {"attempts": 2}})
    assert "health" in services["stock"]["endpoints"] and services["stock"]["readiness_probe"]["period"] == "5s"
    assert [text.partition(" (")[0] for text in found.warnings] == ["catalog: 2 instances seen, 3 configured"]
