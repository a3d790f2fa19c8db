"""Transcripts of the commands and Python calls of the README, the tutorials and the main guides.

`python -m tests.ui.cli.main_path` (`make digests`) renews the stored ones in `outputs/`.
"""

import json
import os
import re
import shlex
from collections.abc import Callable
from contextlib import chdir, redirect_stdout
from functools import partial
from importlib.metadata import version
from io import StringIO
from pathlib import Path
from tempfile import TemporaryDirectory
from unittest.mock import patch

import matplotlib

from sim.ui.report.style import Picture
from tests.kernel import digests
from tests.ui.cli.command import Command
from tests.ui.cli.descriptions import describe
from tests.ui.cli.test_examples import BLOCK, ROOT, blocks, commands

FOLDER = Path(__file__).with_name("outputs")
STORED_ENVIRONMENT = FOLDER / "environment.json"
GUIDES = ("nodes", "networks", "failures", "registries", "balancing", "regions", "profiles")
PROMPTS = {"console": "$ ", "sh": ""}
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
ERROR_BUDGET = """\
include: servers.yaml
run: {replications: 2}
services:
  api: {cpu: null, steps: [{cpu: exponential(5ms)}, {call: payments}]}
  payments: {io: 20ms}
traffic:
  users: {arrivals: poisson(10/s), slo: {availability: 99.9%, per: 30d}}
failures:
  payments are down: {errors: payments, mtbf: 30d, mttr: exponential(15min)}
variants:
  one_server: {services.api.instances: 1}
  two_servers: {services.api.instances: 2}
"""
"""By hand, a month has 15 min of downtime from the payments, and with one server about 4 h more."""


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


def page(document: str) -> str:
    return (ROOT / document).read_text("utf-8")


def save_scenarios(text: str) -> None:
    for language, block in BLOCK.findall(text):
        if language == "yaml" and (name := re.match(r"scenario: (\S+)", block)):
            Path(f"{name[1]}.yaml").write_text(block, "utf-8")


def follow(text: str, options: str = "") -> None:
    """Save the scenarios in a part of a page, and run its commands. `run` and `compare` also get the `options`."""
    save_scenarios(text)
    for language, block in BLOCK.findall(text):
        for line, _ in commands(block, PROMPTS[language]) if language in PROMPTS else ():
            command = line.removeprefix("dsim ")
            dsim(f"{command} {options}".strip() if command.startswith(("run ", "compare ")) else command)


def tutorial_step(text: str) -> None:
    """Follow one step, which may include the scenario of an earlier step."""
    save_scenarios(page("docs/guide/tutorial.md"))
    follow(text)


def tutorial_steps() -> dict[str, Callable[[], None]]:
    """Return a walkthrough for each numbered step of the tutorial. The last one goes on to the end of the page."""
    steps: list[str] = []
    for section in page("docs/guide/tutorial.md").split("\n## ")[1:]:
        if section[0].isdigit():
            steps.append(section)
        elif steps:
            steps[-1] += section
    return {f"tutorial_{number}": partial(tutorial_step, step) for number, step in enumerate(steps, 1)}


def guide(name: str) -> None:
    """Follow a guide briefly. It saves no plots, because the tutorial's transcripts have the same kinds."""
    follow(re.sub(r" --out \S+", "", page(f"docs/guide/{name}.md")), "--replications 2 --no-reruns")


def until_known() -> None:
    save_scenarios(page("docs/guide/failures.md"))
    dsim("compare outage.yaml --until-known --budget 20runs --no-reruns")
    dsim("run outage.yaml --replications 2 --no-reruns --json")


def error_budget() -> None:
    """Compare variants of the guide's small scenario, since its own comparison takes several times as long."""
    save_scenarios(page("docs/guide/downtime.md"))
    dsim("check servers.yaml --set services.api.instances=1")
    Path("budget.yaml").write_text(ERROR_BUDGET, "utf-8")
    dsim("compare budget.yaml --out budget")
    dsim("compare budget --full --no-reruns")


def overload() -> None:
    Path("overloaded.yaml").write_text(OVERLOADED, "utf-8")
    dsim("run overloaded.yaml --full --no-reruns")
    dsim("compare overloaded.yaml")
    dsim("check overloaded.yaml")
    dsim("sweep overloaded.yaml --variant one_server --over services.api.instances=1..3 --out sweep")


def python_tutorial() -> None:
    matplotlib.use("agg")  # on a desktop, the page's call of pyplot would start a window system
    names: dict[str, object] = {}
    for block in code_blocks("docs/guide/python.md", "python"):
        exec(block, names)
    tables = "summary", "flows", "resources", "availability", "downtime", "control"
    show(names, *(f"results.{table}()" for table in tables))
    show(
        names,
        "results.compare()",
        "results.compare().scorecard()",
        "results.compare().to_frame()",
        "results.compare().of('retries', 'users', 'errors').difference",
        "results.plot.time_series()",
        "results.select(flow='users').plot(['errors', 'mean'])",
        "results.select().plot(['throughput', 'goodput', 'offered', 'availability', 'p50', 'p99'])",
        "results.select(resource='CPU of db').plot()",
        "sim.check(shop)",
        "sweep.to_frame()",
        "sweep.plot()",
        "again.to_yaml()",
        "slower.to_yaml()",
        "chain.to_yaml()",
    )
    exec("saved = sim.load_results('runs/shop')", names)
    show(names, *(f"saved.{table}().equals(results.{table}())" for table in tables))
    exec(code_blocks("docs/guide/own-logic.md", "python")[0], names)
    show(names, "shop.to_yaml()")


WALKTHROUGHS: dict[str, Callable[[], None]] = {
    "demo": demo,
    "readme": readme,
    **tutorial_steps(),
    **{f"guide_{name}": partial(guide, name) for name in GUIDES},
    "until_known": until_known,
    "error_budget": error_budget,
    "overload": overload,
    "python_tutorial": python_tutorial,
}


def transcript(name: str) -> str:
    """Run a walkthrough in an empty folder, and return what it prints."""
    settings = {"DSIM_STORE": "off", "COLUMNS": "120", "LINES": "50", "TTY_COMPATIBLE": "0"}
    output = StringIO()
    # Workers are kept for later runs, and Windows cannot delete the folder in which they were started.
    empty_folder = TemporaryDirectory(ignore_cleanup_errors=True)
    with empty_folder as folder, chdir(folder), patch.dict(os.environ, settings), redirect_stdout(output):
        WALKTHROUGHS[name]()
    return "".join(f"{line.rstrip()}\n" for line in output.getvalue().rstrip().splitlines())


def environment() -> dict[str, str]:
    """Return what besides dsim may change a transcript."""
    return digests.environment() | {package: version(package) for package in ("matplotlib", "pandas", "rich")}


def main() -> None:
    for stale in FOLDER.glob("*.txt"):
        if stale.stem not in WALKTHROUGHS:
            stale.unlink()
    for name in WALKTHROUGHS:
        (FOLDER / f"{name}.txt").write_text(transcript(name), "utf-8")
    STORED_ENVIRONMENT.write_text(json.dumps(environment(), indent=2) + "\n", "utf-8")


if __name__ == "__main__":
    main()
