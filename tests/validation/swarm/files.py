"""Mutated scenario files and command lines: each works, or ends in sentences that name a place.

python -m tests.validation.swarm.files --seed 7 prints the file, the options and what came of them.
"""

import argparse
import json
import random
import re
import traceback
from collections.abc import Iterator, Mapping, Sequence
from contextlib import chdir
from functools import cache
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

import numpy as np
import yaml

from sim.core.distributions import DISTRIBUTIONS
from sim.core.errors import DsimError, ScenarioErrors
from sim.core.traffic import ARRIVALS
from sim.scenario import load_text
from tests.scenario.files.texts import VALID, data_of, texts

ROOT = Path(__file__).resolve().parents[3]
NAME = "f.yaml"
FINE = ("works", "refused")
SHORT = ("run.duration=200ms", "run.warmup=0s", "run.drain=50ms", "run.replications=1", "run.record=none")
LARGEST = 200
"""Nodes of what is simulated."""
ODD: tuple[Any, ...] = (
    None, True, 0, -1, 1, 5, 10**6, 10**9, 10**20, 0.5, 1e-300, 1e300, float("inf"), float("nan"), [], {}, [[]],
    {"": {}}, "", " ", "x", "none", "all", "0ms", "1ns", "8ms", "-5ms", "1e9s", "0%", "90%", "100%", "1B", "1e15B",
    "1bps", "exponential(8ms)", "constant(0ms)", "poisson(9/s)", "poisson(1e9/s)", "[/x]", "\x1b[31m", "é" * 300,
    "api.main", "api-1", "../..", "/dev/zero",
)  # fmt: skip
"""What a mutation puts in the place of a value."""


@cache
def originals() -> tuple[tuple[str, Path], ...]:
    """Texts of valid scenarios, each with its folder."""
    found = [(text, VALID) for text in texts(VALID).values()]
    files = sorted(file for place in ("scenarios", "sim/ui/cli/templates") for file in (ROOT / place).rglob("*.yaml"))
    found += [(file.read_text("utf-8"), file.parent) for file in files]
    return tuple((text, folder) for text, folder in found if "\nscenario:" in f"\n{text}")


@cache
def keys() -> Sequence[str]:
    """Every key of the language. They come from the schema, so a seed does not depend on what has been imported."""
    named: set[str] = set()

    def collect(node: dict[str, Any]) -> dict[str, Any]:
        named.update(node.get("properties", ()))
        return node

    json.loads((ROOT / "scenarios" / "schema.json").read_bytes(), object_hook=collect)
    declared = {name for kind in (DISTRIBUTIONS | ARRIVALS).values() for name in (kind.name, *kind.parameters)}
    return sorted(named | declared)


def mutated(seed: int) -> tuple[str, Path, list[str]]:
    """A text, its folder, and overrides."""
    draw = random.Random(seed)
    text, folder = draw.choice(originals())
    if draw.random() < 0.15:
        return _scratched(text, draw), folder, []
    tree = data_of(text)
    for _ in range(draw.choice((1, 1, 1, 2, 3, 5))):
        _mutate(tree, draw)
    text = yaml.safe_dump(_copy(tree), default_flow_style=None, allow_unicode=True)
    options = [_override(tree, draw) for _ in range(draw.choice((0, 0, 0, 1, 2)))]
    return text, folder, options


def _scratched(text: str, draw: random.Random) -> str:
    """With a piece cut out, doubled or overwritten."""
    start = draw.randrange(len(text))
    end = min(len(text), start + draw.randrange(30))
    letters = "{}[]:,- \n\t&*!%#'\"0ab|>é\x07"
    middle = draw.choice(("", text[start:end] * 2, "".join(draw.choices(letters, k=4)), "{" * 500, "- " * 500))
    return text[:start] + middle + text[end:]


def _places(tree: Any, path: tuple[Any, ...] = ()) -> Iterator[tuple[Any, Any, tuple[Any, ...]]]:
    """Every container with a key or position in it, and the path there."""
    for key in list(tree) if isinstance(tree, dict) else range(len(tree)) if isinstance(tree, list) else ():
        yield tree, key, (*path, key)
        yield from _places(tree[key], (*path, key))


def _mutate(tree: Any, draw: random.Random) -> None:
    places = list(_places(tree))
    if not places:
        return
    (container, key, _), (other, other_key, _) = draw.choice(places), draw.choice(places)
    what = draw.randrange(7)
    if what == 0:
        del container[key]
    elif what == 1:
        container[key] = draw.choice(ODD)
    elif what == 2:
        container[key] = _copy(other[other_key])
    elif what == 3 and isinstance(container, dict):
        container[draw.choice(keys())] = container.pop(key)
    elif what == 4 and isinstance(container, dict):
        container[draw.choice(keys())] = _copy(draw.choice((draw.choice(ODD), other[other_key])))
    elif what == 5 and isinstance(container[key], int | float):
        container[key] *= draw.choice((-1, 0, 0.1, 10, 1000))
    elif isinstance(container[key], str):
        container[key] = re.sub(r"\d+", lambda _: str(draw.choice((0, 1, 7, 10**4, 10**12))), container[key], count=1)


def _copy(value: Any) -> Any:
    """Trees stay trees."""
    if isinstance(value, dict):
        return {key: _copy(item) for key, item in value.items()}
    return [_copy(item) for item in value] if isinstance(value, list) else value


def _override(tree: Any, draw: random.Random) -> str:
    """An option of the command line, mostly for a key that is there."""
    places = [path for _, _, path in _places(tree)] or [("run",)]
    path = ".".join(map(str, draw.choice(places)))
    key = draw.choice((path, path, f"{path}.{draw.choice(keys())}", draw.choice(keys())))
    return draw.choice((f"{key}={draw.choice(ODD)}",) * 5 + (key,))


def outcome(seed: int, run: bool = False) -> str:
    """`works`, `refused`, or what went wrong. With `run` it also simulates a moment of what is not too large."""
    text, folder, options = mutated(seed)
    try:
        _use(text, folder, options, run)
    except DsimError as error:
        messages = error.messages if isinstance(error, ScenarioErrors) else [str(error)]
        nowhere = [message for message in messages if not re.match(r"\S.*?: \S", message) or "\n" in message]
        return f"no place in: {nowhere}" if nowhere or not messages else "refused"
    except Exception:
        return traceback.format_exc()
    return "works"


def _use(text: str, folder: Path, options: Sequence[str], run: bool) -> None:
    from sim.scenario.analysis import explain_scenario
    from sim.scenario.analysis.text import explanation_as_text

    scenario = load_text(text, NAME, options, folder=folder)
    for variant in scenario.variants[:2]:
        explanation_as_text(explain_scenario(scenario, variant))
    if run:
        from sim.experiment import run_scenario

        short = load_text(text, NAME, [*options, *SHORT], folder=folder)
        if len(short.resolve(short.baseline).nodes) <= LARGEST:
            with np.errstate(all="ignore"):
                run_scenario(short, variants=[short.baseline], workers=1)


COMMANDS: Mapping[str, Sequence[str]] = {
    "run": ("--variant", "--replications", "--seed", "--workers", "--set", "--plugin", "--out", "--json", "--quiet"),
    "compare": ("--variant", "--baseline", "--margin", "--replications", "--seed", "--set", "--out", "--json"),
    "explain": ("--variant", "--set", "--plugin", "--resolved", "--picture", "--network", "--json"),
    "states": ("--variant", "--years", "--replications", "--requests", "--seed", "--set", "--json"),
    "list": ("--plugin", "--json"),
    "new": ("--from",),
    "schema": ("--out", "--plugin"),
    "upgrade": ("--check",),
}
FLAGS = ("--check", "--json", "--quiet", "--resolved", "--requests")
WORDS = (
    "small.yaml", "small", "one", "two", "baseline", "", " ", ".", "/dev/null", "x" * 300, "é\udcff", "\x1b[31m",
    "[/x]", "-", "-1", "0", "1", "2", "0.001", "1e400", "nan", "10" * 20, "5%", "x.png", "x.py", "new", "new/a/b",
    "run.seed=3", "run=null", "services.api.instances=0", "services.api.cpu=1ms", "=", "a=b", "traffic.users.to=",
    "steps",
)  # fmt: skip
"""Names, numbers, places and changes, each of which some option may be given."""
SMALL = """\
scenario: small
run: {duration: 200ms, warmup: 0s, replications: 2}
services: {api: {instances: 2, cpu: 2ms}}
traffic: {users: {to: api, arrivals: poisson(50/s), timeout: 100ms}}
failures: {dies: {crash: api-1, mtbf: exponential(9s), mttr: exponential(1s)}}
variants: {one: {}, two: {services: {api: {cpu: 3ms}}}}
"""


def command_line(seed: int) -> list[str]:
    draw = random.Random(seed)
    command = draw.choice(list(COMMANDS))
    line = [command] if command == "schema" else [command, draw.choice(("small.yaml",) * 9 + WORDS)]
    for option in draw.sample(COMMANDS[command], min(len(COMMANDS[command]), draw.choice((0, 1, 1, 2, 3)))):
        line += [option] if option in FLAGS else [option, draw.choice(WORDS)]
    return line


def outcome_of(line: Sequence[str]) -> str:
    """What a command line leads to in a folder with `small.yaml`, in words as `outcome` has them."""
    from sim.ui.cli import app
    from tests.ui.cli.command import CachingRunner

    with TemporaryDirectory() as folder, chdir(folder):
        Path("small.yaml").write_text(SMALL)
        result = CachingRunner().invoke(app, line)
    if "Traceback" in result.output or result.exit_code not in range(4):
        return f"status {result.exit_code}: {result.output[-3000:]} {result.exception!r}"
    if result.exit_code == 2 and not result.stderr.strip():
        return "says nothing"
    return "refused" if result.exit_code == 2 else "works"


def main() -> None:
    parser = argparse.ArgumentParser(prog="python -m tests.validation.swarm.files", description=__doc__)
    parser.add_argument("--seed", type=int, required=True)
    parser.add_argument("--count", type=int, default=1, help="so many seeds from this one on; prints what goes wrong")
    parser.add_argument("--run", action="store_true", help="also simulate a moment of each")
    parser.add_argument("--commands", action="store_true", help="command lines instead of files")
    given = parser.parse_args()
    if given.count == 1:
        text, _, options = mutated(given.seed)
        print(command_line(given.seed) if given.commands else "\n--set ".join([text, *options]))
    for seed in range(given.seed, given.seed + given.count):
        found = outcome_of(command_line(seed)) if given.commands else outcome(seed, given.run)
        if given.count == 1:
            print(found)
        elif found not in FINE:
            print(f"seed {seed}: {found}", flush=True)


if __name__ == "__main__":
    main()
