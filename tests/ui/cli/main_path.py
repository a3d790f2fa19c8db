"""Transcripts of the README's and the tutorials' commands and Python calls.

`python -m tests.ui.cli.main_path` (`make digests`) renews the stored ones in `outputs/`.
"""

from __future__ import annotations

import json
import os
import shlex
from collections.abc import Callable
from contextlib import chdir, redirect_stdout
from importlib.metadata import version
from io import StringIO
from pathlib import Path
from tempfile import TemporaryDirectory
from unittest.mock import patch

from sim.ui.report.style import Picture
from tests.kernel import digests
from tests.ui.cli.command import Command
from tests.ui.cli.descriptions import describe
from tests.ui.cli.test_examples import ROOT, blocks

FOLDER = Path(__file__).with_name("outputs")
STORED_ENVIRONMENT = FOLDER / "environment.json"
OVERLOADED = """\
scenario: overloaded
run: {duration: 30s, warmup: 5s, replications: 3}
services:
  api: {cpu: exponential(10ms)}
traffic:
  users: {to: api, arrivals: poisson(130/s), timeout: 3s, slo: {latency: 2s}}
variants:
  two_servers: {services.api.instances: 2}
  one_server: {}
  unchanged: {}
  impatient: {traffic.users.timeout: 2s}
baseline: one_server
expect:
  - {variant: two_servers, that: availability > 99%}
  - {variant: one_server, that: availability > 99%}
"""
"""Its load, throughput and goodput all differ, its baseline is not the first variant, and one claim fails."""


def dsim(command: str) -> None:
    """Print a command, the figures that it draws, its output and its exit status."""
    figures: list[str] = []

    def describe_instead_of_rendering(figure: Picture) -> bytes:
        figures.extend(describe(figure))
        return b""

    name, *arguments = shlex.split(command)
    with patch.object(Picture, "png", describe_instead_of_rendering):
        result = Command(name)(*arguments)
    assert result.stdout, f"dsim {command} printed nothing: {result.stderr}"
    output = describe(json.loads(result.stdout)) if "--json" in arguments else result.stdout.splitlines()
    print(f"$ dsim {command}", *output, *figures, f"exit status {result.exit_code}\n", sep="\n")


def show(names: dict[str, object], *expressions: str) -> None:
    for expression in expressions:
        print(f">>> {expression}", *describe(eval(expression, names)), "", sep="\n")


def code_blocks(document: str, language: str) -> list[str]:
    return [text for kind, text in blocks(ROOT / document) if kind == language]


def demo() -> None:
    dsim("compare quickstart --replications 3 --out demo")
    print(*sorted(path.as_posix() for path in Path("demo").rglob("*.*")), sep="\n")
    dsim("compare demo --full --no-reruns")
    dsim("explain quickstart")


def readme() -> None:
    Path("shop.yaml").write_text(code_blocks("README.md", "yaml")[0], "utf-8")
    dsim("compare shop.yaml")
    dsim("compare shop.yaml --no-reruns --json")


def tutorial_queueing() -> None:
    dsim("new shop")
    dsim("run shop.yaml")
    dsim("run shop.yaml --set services.api.instances=2")


def tutorial_failure() -> None:
    Path("shop.yaml").write_text(code_blocks("docs/guide/failures.md", "yaml")[0], "utf-8")
    dsim("compare shop.yaml")
    dsim("compare shop.yaml --until-known --budget 100runs --no-reruns")
    dsim("run shop.yaml --variant two_tries --set traffic.users.retry.attempts=4")
    dsim("run shop.yaml --variant two_tries --no-reruns --json")


def tutorial_zones() -> None:
    Path("shop.yaml").write_text(code_blocks("docs/guide/tutorial.md", "yaml")[-1], "utf-8")
    dsim("compare shop.yaml --replications 2 --set run.duration=40s")
    dsim("explain shop.yaml --variant consul")


def retry_storm() -> None:
    dsim("compare retry-storm --replications 3")


def overload() -> None:
    Path("overloaded.yaml").write_text(OVERLOADED, "utf-8")
    dsim("run overloaded.yaml --full --no-reruns")
    dsim("compare overloaded.yaml")
    dsim("check overloaded.yaml")
    dsim("sweep overloaded.yaml --variant one_server --over services.api.instances=1..3 --out sweep")


def python_tutorial() -> None:
    names: dict[str, object] = {}
    for block in code_blocks("docs/guide/python.md", "python"):
        exec(block, names)
    tables = "summary", "flows", "resources", "scopes", "timeseries", "availability", "downtime", "control"
    show(names, *(f"results.{table}()" for table in tables))
    show(
        names,
        "results.compare()",
        "results.compare().scorecard()",
        "results.compare().to_frame()",
        "results.compare().of('retries', 'users', 'errors').difference",
        "results.plot.time_series()",
        "results.plot.over_time(['errors', 'mean'], flow='users')",
        "results.plot.over_time(['throughput', 'goodput', 'offered', 'availability', 'p50', 'p99'])",
        "results.plot.over_time(resource='CPU of db')",
        "sim.check(shop)",
        "sweep.to_frame()",
        "sweep.plot()",
        "again.to_yaml()",
        "slower.to_yaml()",
        "chain.to_yaml()",
    )
    exec("saved = sim.load_results('runs/shop')", names)
    show(names, *(f"saved.{table}().equals(results.{table}())" for table in tables))


WALKTHROUGHS: dict[str, Callable[[], None]] = {
    walkthrough.__name__: walkthrough
    for walkthrough in (
        demo,
        readme,
        tutorial_queueing,
        tutorial_failure,
        tutorial_zones,
        retry_storm,
        overload,
        python_tutorial,
    )
}


def transcript(name: str) -> str:
    """Run a walkthrough in an empty folder, and return what it prints."""
    settings = {"DSIM_STORE": "off", "COLUMNS": "120", "LINES": "50", "TTY_COMPATIBLE": "0"}
    output = StringIO()
    with TemporaryDirectory() as folder, chdir(folder), patch.dict(os.environ, settings), redirect_stdout(output):
        WALKTHROUGHS[name]()
    return "".join(f"{line.rstrip()}\n" for line in output.getvalue().rstrip().splitlines())


def environment() -> dict[str, str]:
    """Return what besides dsim may change a transcript."""
    return digests.environment() | {package: version(package) for package in ("matplotlib", "pandas", "rich")}


def main() -> None:
    for name in WALKTHROUGHS:
        (FOLDER / f"{name}.txt").write_text(transcript(name), "utf-8")
    STORED_ENVIRONMENT.write_text(json.dumps(environment(), indent=2) + "\n", "utf-8")


if __name__ == "__main__":
    main()
