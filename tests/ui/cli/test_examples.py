"""What documents show works: every code block runs, from top to bottom, in one folder for each document.

```yaml      a scenario, written to NAME.yaml; or a part of one
```python    written to NAME.py if it begins with that as a comment; other blocks of a document share their names
```sh        commands
```console   commands after `$ `, and lines that they print; `…` stands for lines that are left out
```text      what the README's Python example shows; see test_readme.py
"""

import re
import shlex
import shutil
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
from typer.main import get_group

import sim
import sim.experiment
from sim.ui.cli import app
from tests.marks import slow_for
from tests.ui.cli.command import CachingRunner

ROOT = Path(__file__).resolve().parents[3]
README = ROOT / "README.md"
MANUAL = sorted((ROOT / "docs").rglob("*.md"))
DOCUMENTS = [README, *MANUAL]
QUOTED_MARKDOWN = re.compile(r"^~~~markdown\n.*?^~~~$", re.DOTALL | re.MULTILINE)
BLOCK = re.compile(r"^```(\w+)\n(.*?)^```$", re.DOTALL | re.MULTILINE)
COMMANDS = get_group(app).commands
NOT_RUN = {".", "dask", "jupyter", "kubectl", "make", "pip", "pipx", "pytest", "python", "uv"}
CLUSTER = re.compile(r"--cluster|Cluster\(")
"""Stands in examples that need other machines. They are not run either."""
PAGES = ("play", "report")
"""One serves until Ctrl-C, the other simulates for minutes; tests/ui/page tries both."""
BAD_INPUT, BUG = 2, 70
REST = """\
scenario: rest
nodes: {app: {count: 3, zones: [a, b, c]}}
services: {api: {nodes: app, instances: 3, cpu: 1ms}}
traffic: {users: {to: api, from: {zone: a}, arrivals: poisson(100/s)}}
variants: {baseline: {}, plain: {services: {api: {cpu: 2ms}}}}
"""
"""The scenario around a part of one."""
SMALL_BUDGETS = {
    "sim.importers.fitting.agreement.MAX_RUNS": 1,
    "sim.importers.fitting.spans.traffic.RUN_VISITS": 10_000,
    "sim.importers.fitting.spans.traffic.RUN_REQUESTS": 500,
    "sim.importers.calibration.evaluation.MAX_REQUESTS": 2000,
    "sim.experiment.verdicts.robustness.MOST_SUSPECTS": 1,
}
"""Constants that set how much `dsim fit` simulates, how long its scenarios run, and how often they are compared."""


def blocks(document: Path) -> list[tuple[str, str]]:
    return BLOCK.findall(QUOTED_MARKDOWN.sub("", document.read_text("utf-8")))


SLOW_GUIDES = [
    "asgi", "balancing", "breakdown", "capacity", "counterexamples", "course", "data", "decisions", "downtime",
    "exploring", "extending", "failures", "load-tests", "maelstrom", "networks", "nodes", "own-logic", "processes",
    "python", "reading-results", "recovery", "registries", "resources", "sweeps", "traces", "tutorial",
]  # fmt: skip
SLOW_REFERENCES = ["sampled-runs", "saved-results", "statistics"]
SLOW_PAGES = [*(f"guide/{name}" for name in SLOW_GUIDES), *(f"reference/{name}" for name in SLOW_REFERENCES)]
SLOW_AS_WRITTEN = [
    "guide/experiments",
    "guide/regions",
    "guide/sharding",
    "guide/workloads",
]
"""These pages are slow only if their runs are not shortened."""


def with_blocks(slow_pages: list[str], readme: object) -> pytest.MarkDecorator:
    """Parametrize a test with the case `readme`, and then with each page of the manual that has code blocks."""
    pages = slow_for(list(filter(blocks, MANUAL)), [ROOT / f"docs/{page}.md" for page in slow_pages])
    return pytest.mark.parametrize("document", [readme, *pages], ids=lambda path: path.stem)


@pytest.fixture(autouse=True)
def _extending(folder: Path) -> None:
    """The files that documents speak of."""
    shutil.copytree(ROOT / "docs/extending", "docs/extending")
    shutil.copytree(ROOT / "scenarios/traces", "scenarios/traces")
    shutil.copytree(ROOT / "scenarios/django", "scenarios/django")


@with_blocks(SLOW_PAGES, README)
@pytest.mark.usefixtures("short_confirmations", "unrendered_pictures")
def test_every_block_runs(document: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """With two replications and short runs, whatever the document says. Another test runs the blocks as written."""
    run, shorter = sim.run, {}
    # A module that is first imported during this test keeps `run_briefly`. Later it must not shorten any run.
    monkeypatch.setitem(shorter, "replications", 2)

    def run_briefly(scenario: Any, **plan: Any) -> Any:
        return run(scenario, **plan | shorter)

    monkeypatch.setattr("sim.ui.cli.simulate.run_scenario", run_briefly)
    monkeypatch.setattr(sim.experiment, "run_scenario", run_briefly)
    monkeypatch.setattr(sim, "run", run_briefly)
    for name, value in SMALL_BUDGETS.items():
        monkeypatch.setattr(name, value)
    assert list(execute(document, monkeypatch, briefly=True))


@with_blocks(SLOW_PAGES + SLOW_AS_WRITTEN, pytest.param(README, marks=pytest.mark.quick))
def test_commands_print_what_documents_show(document: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    for command, shown, printed in execute(document, monkeypatch):
        missing = [line for line in shown if " ".join(line.split()) not in " ".join(printed.split())]
        assert not missing, f"{command} prints:\n{printed}\nand not:\n" + "\n".join(missing)


def test_commands_mentioned_in_prose_exist() -> None:
    for document in DOCUMENTS:
        for command in re.findall(r"`dsim ([^`]+)`", document.read_text("utf-8")):
            name, *words = command.split()
            if name in COMMANDS:
                known = {option for parameter in COMMANDS[name].params for option in parameter.opts}
                assert {word for word in words if word.startswith("--")} <= known | {"--help"}, (
                    f"{document.name}: dsim {command}"
                )
            else:
                assert name == "--version", f"{document.name}: dsim {command}"


def execute(
    document: Path, monkeypatch: pytest.MonkeyPatch, briefly: bool = False
) -> Iterator[tuple[str, list[str], str]]:
    """Run all blocks; yields each block, or command, with the output that the document shows and what it printed."""
    names: dict[str, Any] = {}
    for language, text in blocks(document):
        if language == "python":
            if file := re.match(r"# (\w+\.py)\n", text):
                Path(file.group(1)).write_text(text, "utf-8")
            elif not CLUSTER.search(text):
                exec(text, names)
            yield text, [], ""
        elif language == "yaml":
            read(text)
            yield text, [], ""
        elif language != "text":
            for command, shown in commands(text, "$ " if language == "console" else ""):
                yield command, shown, output_of(shortened(command) if briefly else command, monkeypatch)


def shortened(command: str) -> str:
    """Return a command with a shorter run, and with two replications unless it asks for a number."""
    words = shlex.split(command.replace("run.duration=24h", "run.duration=20min"), comments=True)
    simulates = re.match(r"dsim (run|compare|sweep) ", command) and not Path(words[2]).is_dir()
    return shlex.join([*words, "--replications", "2"] if simulates and "--replications" not in words else words)


def read(text: str) -> None:
    """Write a whole scenario to its file, and check it; or check a part of one."""
    if name := re.match(r"scenario: (\S+)", text):
        Path(f"{name.group(1)}.yaml").write_text(text, "utf-8")
        sim.load(name.group(1), plugins=Path().glob("*.py"))
        return
    given = set(re.findall(r"^\w+", text, re.MULTILINE))
    if "services" in given:
        given.add("nodes")  # nobody would stand on them
    sim.load_text("".join(line for line in REST.splitlines(True) if line.split(":")[0] not in given) + text, "part")


def commands(text: str, prompt: str) -> Iterator[tuple[str, list[str]]]:
    """Each command of a block with the lines under it."""
    lines = text.replace("\\\n", " ").splitlines()
    starts = [number for number, line in enumerate(lines) if line.startswith(prompt) and line.strip()]
    for start, end in zip(starts, [*starts[1:], len(lines)], strict=True):
        yield lines[start].removeprefix(prompt), [line for line in lines[start + 1 : end] if line.strip(" …")]


def output_of(command: str, monkeypatch: pytest.MonkeyPatch) -> str:
    program, *words = shlex.split(command, comments=True)
    if program == "cd":
        monkeypatch.chdir(words[0])
    elif program != "dsim":
        assert program in NOT_RUN, command
    elif words[0] not in PAGES and not CLUSTER.search(command):
        result = CachingRunner().invoke(app, words)
        assert result.exit_code not in (BAD_INPUT, BUG), f"{command}: {result.output}"
        return result.stdout
    return ""
