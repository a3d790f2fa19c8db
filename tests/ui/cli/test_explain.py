"""Output and exit status of `dsim explain`."""

import json
import os
import subprocess
import sys
from pathlib import Path

import pytest
import yaml

from sim.scenario import load
from sim.scenario.resolved import model_to_plain_data
from tests.ui.cli.command import Command

ROOT = Path(__file__).resolve().parents[3]
SHOP = """\
scenario: shop
services:
  web: {cores: 2, endpoints: {page: [{cpu: exponential(2ms)}, {call: stock}]}}
  stock: {concurrency: {threads: {workers: 4}}, io: exponential(8ms)}
traffic: {users: {to: web.page, arrivals: poisson(200/s)}}
variants:
  now: {}
  busier: {traffic: {users: {arrivals: poisson(900/s)}}}
"""


FILES = {"shop.yaml": SHOP}
dsim = Command("explain")


def test_the_baseline_is_explained_in_full_and_other_variants_briefly() -> None:
    result = dsim("shop.yaml")
    assert result.exit_code == 0, result.output
    assert "Bottleneck: the 4 workers of stock-1, 40 % utilization at the declared load." in result.stdout
    assert "Throughput saturates at 500/s, 2.5 times the declared 200/s." in result.stdout
    assert "busier: The 4 workers of stock-1 are overloaded" in result.stdout
    assert "\x1b" not in result.stdout


def test_the_system_as_built_comes_first_and_is_in_the_json() -> None:
    text = dsim("shop.yaml").stdout
    assert text.index("The system as built") < text.index("No timeout and no retries") < text.index("Bottleneck")
    system = json.loads(dsim("shop.yaml", "--json").stdout)["variants"]["now"]["system"]
    assert [(part["name"], part["workers"]) for part in system["parts"]] == [("web", None), ("stock", 4)]


@pytest.mark.parametrize("name", ["run", "compare"])
def test_an_overload_is_announced_on_stderr_only(name: str) -> None:
    arguments = "shop.yaml", "--set", "run={duration: 1s, warmup: 0s, replications: 2}", "--workers", "1"
    result = Command(name)(*arguments)
    assert result.exit_code == 0, result.output
    assert result.stderr.splitlines()[0] == (
        "Overloaded even without faults in busier (calculated, not simulated): "
        "the declared load demands 180 % of the 4 workers of stock-1."
    )
    assert "even without faults" not in result.stdout
    assert Command(name)(*arguments, "--quiet").stderr == ""


def test_one_variant_and_changes() -> None:
    result = dsim("shop.yaml", "--variant", "busier", "--set", "services.stock.concurrency.threads.workers=40")
    assert "shop, variant busier" in result.stdout
    assert "Bottleneck: the cores of web-host-1, 90 % utilization" in result.stdout
    assert "other variants" not in result.stdout


def test_json_holds_every_variant_or_the_one_asked_for() -> None:
    document = json.loads(dsim("shop.yaml", "--json").stdout)
    assert list(document["variants"]) == ["now", "busier"]
    assert document["variants"]["now"]["factor"] == pytest.approx(2.5)
    assert document["variants"]["now"]["stations"][0]["name"] == "stock-1"
    assert list(json.loads(dsim("shop.yaml", "--json", "--variant", "busier").stdout)["variants"]) == ["busier"]


def test_json_contains_no_nan_or_infinity(folder: Path) -> None:
    (folder / "idle.yaml").write_text(
        "scenario: idle\nservices: {a: {io: 1ms}}\ntraffic: {u: {to: a, arrivals: poisson(1/s)}}"
    )
    text = dsim("idle.yaml", "--json").stdout
    assert json.loads(text)["variants"]["baseline"]["factor"] == "inf"
    assert "Infinity" not in text
    assert "NaN" not in text


@pytest.mark.parametrize("option", [(), ("--json",)])
def test_the_resolved_model(option: tuple[str, ...]) -> None:
    text = dsim("shop.yaml", "--variant", "busier", "--resolved", *option).stdout
    read = json.loads(text) if option else yaml.safe_load(text)
    assert read == model_to_plain_data(load("shop.yaml").resolve("busier"))
    assert next(iter(read)) == "scenario"


@pytest.mark.parametrize("suffix, begins", [(".png", b"\x89PNG"), (".svg", b"<?xml"), (".pdf", b"%PDF")])
def test_explain_draws_a_diagram(folder: Path, suffix: str, begins: bytes) -> None:
    result = dsim("shop.yaml", "--picture", f"shop{suffix}")
    assert result.exit_code == 0, result.output
    assert f"The topology is in shop{suffix}." in result.stderr
    assert (folder / f"shop{suffix}").read_bytes().startswith(begins)
    assert sorted(path.name for path in folder.iterdir()) == sorted(["shop.yaml", f"shop{suffix}"])


def test_explain_rejects_bad_input(folder: Path) -> None:
    assert "got the unknown variant bussier; must be one of busier or now; did you mean busier?" in dsim.refused(
        "shop.yaml", "--variant", "bussier"
    )
    assert "did you mean shop.yaml?" in dsim.refused("shoop.yaml")
    assert "must end in .png, .svg or .pdf" in dsim.refused("shop.yaml", "--picture", "shop.yaml")
    assert "there is no folder pictures" in dsim.refused("shop.yaml", "--picture", "pictures/shop.png")
    assert (folder / "shop.yaml").read_text("utf-8") == SHOP


@pytest.mark.slow
def test_nothing_is_compiled_or_simulated(folder: Path) -> None:
    """Neither the engine nor pandas is loaded, and no compiled code is written."""
    cache = folder / "cache"
    script = (
        "import sys; from sim.ui.cli import app\n"
        "try: app(['explain', 'shop.yaml'])\n"
        "except SystemExit as end: status = end.code\n"
        "heavy = [m for m in ('sim.engine.kernel_loop.loop', 'pandas', 'matplotlib', 'networkx', 'simpy')"
        " if m in sys.modules]\n"
        "print('LOADED', status, heavy)\n"
    )
    environment = os.environ | {"PYTHONPATH": str(ROOT), "DSIM_CACHE_DIR": str(cache)}
    done = subprocess.run(
        [sys.executable, "-c", script], capture_output=True, text=True, env=environment, timeout=60, check=True
    )
    assert done.stdout.splitlines()[-1] == "LOADED 0 []"
    assert [path for path in cache.rglob("*") if path.is_file()] == []


@pytest.mark.slow
def test_explain_handles_a_closed_output_pipe() -> None:
    reader, writer = os.pipe()
    os.close(reader)
    command = [sys.executable, "-m", "sim", "explain", "shop.yaml"]
    environment = os.environ | {"PYTHONPATH": str(ROOT)}
    done = subprocess.run(command, stdout=writer, stderr=subprocess.PIPE, text=True, env=environment, timeout=60)
    os.close(writer)
    assert (done.returncode, done.stderr) == (0, "")


UNCOUNTED = ("registries", "registry-day")
"""Scenarios of the gallery in which all services only wait: no load fills them."""


@pytest.mark.parametrize(
    "file",
    sorted([*(ROOT / "scenarios").glob("*.yaml"), *(ROOT / "scenarios" / "availability").glob("*.yaml")]),
    ids=lambda path: path.stem,
)
def test_every_scenario_of_the_gallery_can_be_explained(file: Path) -> None:
    result = dsim(str(file))
    assert result.exit_code == 0, result.output
    verdicts = ("Nothing limits the load",) if file.stem in UNCOUNTED else ("Bottleneck: ", "overloaded", "demand more")
    assert any(verdict in result.stdout for verdict in verdicts)
