"""The MCP server through the SDK's client, and its tools with files inside and outside the served folder."""

import json
import re
import sys
from pathlib import Path
from typing import Any

import anyio
import pytest

import sim
from sim.core.plugins import loaded_plugins
from sim.scenario.gallery import gallery_scenarios, plugins_of
from sim.ui.mcp.manual import search
from sim.ui.mcp.worker import Worker, shorten
from tests.platforms.features import HAS_SYMLINKS, needs_symlinks
from tests.tidy.sources import ROOT, imports_of, python_files
from tests.ui.cli.command import Command

SHOP = """\
run: {duration: 4s, warmup: 1s, replications: 3}
services: {api: {cpu: 10ms}}
traffic: {users: {to: api, arrivals: constant(20/s), timeout: 1s}}
"""
COMPOSE = "services:\n  web: {image: shop, ports: ['80:80'], %s}\n"
PROXY = COMPOSE % "" + "  proxy: {image: nginx, ports: ['81:80'], volumes: ['%s']}\n"
OUTSIDE = {
    "shop.yaml": SHOP,
    "times.csv": "time\n1\n2\n3\n",
    "net.edgelist": "a b\n",
    "compose.yaml": "services: {hidden: {image: hidden}}\n",
    "app.env": "DATABASE_URL=postgres://hidden:5432/db\n",
    "Dockerfile": "FROM python\nCMD gunicorn -w 7 hidden:app\n",
    "nginx.conf": "server { location / { proxy_pass http://web; } }\n",
}


@pytest.fixture(autouse=True)
def folders(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    for folder, files in {"served": {"shop.yaml": SHOP}, "served-not": OUTSIDE}.items():
        (tmp_path / folder).mkdir()
        for name, text in files.items():
            (tmp_path / folder / name).write_text(text, "utf-8")
    monkeypatch.chdir(tmp_path / "served")
    if HAS_SYMLINKS:
        Path("link").symlink_to(tmp_path / "served-not", target_is_directory=True)


def call(tool: str, *arguments: Any) -> dict[str, Any]:
    return Worker(lambda _: None).call(tool, *arguments)


def test_the_server_uses_only_the_public_interface() -> None:
    files = python_files("sim/ui/mcp")
    used = {name for file in files for name in imports_of(file) if not name.startswith("sim.ui.mcp")}
    assert {"sim.run"} <= used <= {"sim", "sim.__file__", *(f"sim.{name}" for name in sim.__all__)}
    assert {name for file in files for name in re.findall(r"REPORT\.(\w+)", file.read_text("utf-8"))} <= {
        *vars(sim.report)
    }


def test_the_manual_is_searched_by_keywords() -> None:
    assert "`speculative_retry` | `p99`" in str(search("cassandra speculative_retry", 3))
    assert search("xylophone", 3) == search("", 3) == []


def test_a_run_gives_a_short_answer() -> None:
    answer = call("run", SHOP, ["services.api.cpu=20ms"], None, 2)["answer"]
    assert answer["traffic"][0]["latency_p50_s"]["value"] == pytest.approx(0.02, rel=0.02)
    assert answer["replications"] == 2 and len(json.dumps(answer)) < 3000
    assert shorten(list(range(20)))[-1] == "… and 8 more"


@pytest.mark.parametrize("outside", ["../served-not", "link"])
@pytest.mark.parametrize(
    "source",
    [
        "%s/shop.yaml",
        "include: [%s/shop.yaml]\n",
        SHOP.replace("constant(20/s)", "{trace: {file: %s/times.csv, unit: s}}"),
        SHOP.replace("10ms", "{empirical: {file: %s/times.csv, unit: ms}}"),
        SHOP + "network: {topology: {graph: {file: %s/net.edgelist}}}",
    ],
    ids=["scenario", "include", "replay", "distribution", "topology"],
)
@needs_symlinks
def test_a_scenario_reads_nothing_outside(source: str, outside: str) -> None:
    assert "outside the allowed folder" in call("validate", source % outside, [])["answer"]["errors"][0]


@pytest.mark.parametrize(
    "manifest",
    [
        "include: [../served-not/compose.yaml]\n" + COMPOSE % "",
        COMPOSE % "extends: {file: link/compose.yaml, service: hidden}",
        COMPOSE % "env_file: ../served-not/app.env",
        COMPOSE % "build: link",
        PROXY % "./link/nginx.conf:/etc/nginx/conf.d/default.conf",
        PROXY % "../served-not:/etc/nginx/conf.d",
    ],
    ids=["include", "extends", "env_file", "Dockerfile", "mounted file", "mounted folder"],
)
@needs_symlinks
def test_a_manifest_reads_nothing_outside(manifest: str, monkeypatch: pytest.MonkeyPatch) -> None:
    from sim.importers.fitting.inputs.sources import read_sources

    Path("compose.yaml").write_text(manifest, "utf-8")
    opened, real_open = set[str](), Path.open
    monkeypatch.setattr(
        Path, "open", lambda path, *a, **k: opened.add(path.resolve().parent.name) or real_open(path, *a, **k)
    )
    answer = call("fit", ["compose.yaml"], "fitted.yaml", None)
    assert "served-not" not in opened and "outside the allowed folder" in str(answer)
    read_sources(["compose.yaml"])
    assert "served-not" in opened


@needs_symlinks
def test_fit_takes_only_files_and_overwrites_nothing(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("sim.importers.monitoring.reading.MonitoringReader.ask", lambda *_: pytest.fail("it asked"))
    for source, out, error in [
        ("http://prometheus.invalid", "new.yaml", "not allowed"),
        ("-", "new.yaml", "outside"),
        ("link", "new.yaml", "outside"),
        (".", "link/new.yaml", "outside"),
        (".", "shop.yaml", "already exists"),
        (".", "new.py", "ends in .yaml"),
    ]:
        assert error in call("fit", [source], out, None)["errors"][0]


def test_no_plugin_is_loaded() -> None:
    Path("handlers.py").write_text("open('loaded', 'w').close()")
    before, with_plugin = loaded_plugins(), next(name for name, file in gallery_scenarios().items() if plugins_of(file))
    found = call("validate", SHOP.replace("cpu: 10ms", "endpoints: {main: {behaviour: 'handlers:handle'}}"), [])[
        "answer"
    ]
    assert "no plugin handlers is loaded" in found["errors"][0]
    call("validate", with_plugin, [])
    with sim.confined("."), pytest.raises(sim.DsimError, match="not allowed"):
        sim.load("shop.yaml", plugins=["handlers.py"])
    assert loaded_plugins() == before and not Path("loaded").exists()
    assert call("validate", "quickstart", [])["answer"]["valid"]


def test_the_command_explains_what_it_lacks(monkeypatch: pytest.MonkeyPatch) -> None:
    assert "is not a folder" in Command("mcp").refused("shop.yaml")
    monkeypatch.setitem(sys.modules, "sim.ui.mcp.server", None)
    assert "pip install" in Command("mcp").refused()


@pytest.mark.slow
@needs_symlinks
def test_every_tool_answers_the_client_of_the_sdk() -> None:
    import os

    from mcp import Client, StdioServerParameters

    Path("compose.yaml").write_text(COMPOSE % "deploy: {replicas: 3}")
    server = StdioServerParameters(
        command=sys.executable, args=["-m", "sim", "mcp"], env=os.environ | {"PYTHONPATH": str(ROOT)}
    )

    async def ask(client: Client, tool: str, **arguments: Any) -> Any:
        reported: list[float] = []

        async def note(progress: float, total: float | None, message: str | None) -> None:
            reported.append(progress)

        result = await client.call_tool(tool, arguments, progress_callback=note)
        assert result.is_error or (reported and reported == sorted(set(reported)))
        return result.content[0].text if result.is_error else result.structured_content

    async def converse() -> None:
        async with Client(server) as client:
            assert len((await client.list_tools()).tools) == 6
            assert len((await ask(client, "search_manual", query="retry budget"))["passages"]) == 3
            assert not (await ask(client, "validate", scenario="shop", changes=["services.api.cpu=x"]))["valid"]
            assert "outside the allowed" in await ask(client, "run", scenario="link/shop.yaml")
            assert "600" in await ask(client, "run", scenario="shop", budget_s=601)
            assert "did not finish within 0.01 s" in await ask(client, "run", scenario="shop", budget_s=0.01)
            assert (await ask(client, "run", scenario="shop"))["traffic"][0]["availability"]["value"] == 1
            compared = await ask(client, "compare", scenario="shop", changes=["services.api.cpu=20ms"])
            assert "worse" in [verdict["meaning"] for verdict in compared["verdicts"]]
            found = await ask(client, "capacity", scenario="shop", claim="mean < 50ms")
            assert found["variants"][0]["rate_per_s"] == pytest.approx(100, rel=0.1)
            assert (await ask(client, "fit", files=["compose.yaml"]))["services"][0]["instances"] == 3

    anyio.run(converse)
    assert sim.load("fitted.yaml").name == "fitted"
