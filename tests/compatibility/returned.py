"""What the functions of the releases from 3e33b6a4 to 0.8.0 return: members, and the columns and dtypes of tables.

`returned.txt.xz` has one entry per line: `call:member`, or `call:method() column dtype`. To add a release:

    cd RELEASE && PYTHONPATH=. python …/tests/compatibility/returned.py
"""

from __future__ import annotations

import inspect
import lzma
from collections.abc import Callable, Iterator
from contextlib import suppress
from functools import cache
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

import pandas as pd

import sim
from sim.core._listing import internal_members
from sim.core.errors import DsimError

RECORD = Path(__file__).with_name("returned.txt.xz")
SYSTEM = """
run: {duration: 8s, warmup: 1s, replications: 2}
services: {web: {instances: 2, cpu: exponential(10ms)}}
traffic: {users: {to: web, arrivals: poisson(50/s), timeout: 1s}}
"""
CRASHES = "failures: {crash: {crash: web-1, mtbf: 1h, mttr: 10s}}"
VARIANTS = """registry: etcd
failures: {crash: {crash: web-1, at: 3s, for: 2s}}
variants: {two: {}, three: {services.web.instances: 3}}
"""
LOAD_TEST = "rate,p50_ms,p99_ms\n20,9,60\n100,14,95\n"
CLAIM = "p50 < 100ms"


def scenario(more: str = "") -> sim.Scenario:
    return sim.load_text(SYSTEM + more, "shop.yaml")


def with_files(function: Callable[..., Any], **texts: str) -> Any:
    """Call a function with temporary files, whose texts are given by suffix."""
    with TemporaryDirectory() as folder:
        for suffix, text in texts.items():
            Path(folder, f"shop.{suffix}").write_text(text, "utf-8")
        return function(*(Path(folder, f"shop.{suffix}") for suffix in texts))


def stopped_page() -> Any:
    with sim.play(scenario(), browser=False) as page:
        return page


CALLS: dict[str, Callable[[], Any]] = {
    "advise": lambda: sim.advise(scenario(), CLAIM, "services.web.instances=1..3", budget=30, workers=1),
    "breaking_points": lambda: sim.breaking_points(scenario(), "availability > 99%", budget=40, workers=1),
    "calibrate": lambda: with_files(sim.calibrate, yaml=SYSTEM, csv=LOAD_TEST),
    "capacity": lambda: sim.capacity(scenario(), CLAIM, budget=20, workers=1),
    "capacity.of": lambda: returned("capacity").of("baseline"),
    "challenge": lambda: sim.challenge("slow-server"),
    "check": lambda: sim.check(scenario(f"expect: [{CLAIM}]"), workers=1),
    "check_prediction": lambda: sim.check_prediction(returned("run"), "p50", "10ms", variant="two"),
    "compare": lambda: sim.compare(returned("run")),
    "events": lambda: returned("run").events("two"),
    "explain": lambda: sim.explain(scenario()),
    "fit": lambda: sim.fit(Path(__file__).parents[2] / "scenarios/traces/compose.yml"),
    "follow": lambda: sim.follow(scenario().resolve("baseline"), lambda *progress: None),
    "grade": lambda: returned("grade_folder").grades[0],
    "grade_folder": lambda: with_files(
        lambda file: returned("challenge").grade_folder(file.parent, workers=1),
        yaml=returned("challenge").starting_text,
    ),
    "least": lambda: sim.least(scenario(), CLAIM, "services.web.instances=1..3", workers=1),
    "lint": lambda: sim.lint(scenario(), budget="4runs", workers=1),
    "load": scenario,
    "play": stopped_page,
    "rank": lambda: sim.rank(scenario(), "mean", budget=40, workers=1),
    "run": lambda: sim.run(scenario(VARIANTS).changed({"run.record": "all"}), workers=1),
    "select": lambda: returned("run").select(fault="crash"),
    "select.breakdown": lambda: returned("run").select().breakdown(),
    "select.long_run": lambda: sim.run(scenario(CRASHES), workers=1).select(),
    "start": lambda: sim.start(scenario()),
    "states": lambda: sim.states(scenario(CRASHES), years=0.01, replications=2),
    "structure": lambda: sim.structure(scenario()),
    "sweep": lambda: sim.sweep(scenario(), {"services.web.instances": [1, 2]}, workers=1),
    "trace": lambda: sim.trace(scenario()),
    "verify": lambda: with_files(sim.verify, yaml=SYSTEM, csv=LOAD_TEST),
    "weigh": lambda: sim.weigh(returned("states")),
    "why": lambda: sim.why(returned("run").only(["two"]))["two"],
}


@cache
def returned(call: str) -> Any:
    return CALLS[call]()


@cache
def recorded_entries() -> list[str]:
    return lzma.decompress(RECORD.read_bytes()).decode().splitlines() if RECORD.exists() else []


def entries_of(call: str) -> Iterator[str]:
    result = returned(call)
    for member in (
        name for name in sorted({*dir(result), *internal_members(type(result))}) if not name.startswith("_")
    ):
        yield f"{call}:{member}"
        if _returns_table(getattr(type(result), member, None)):
            table = getattr(result, member)
            with suppress(DsimError):  # a period has no error budget; a released table would lack its columns
                for column, values in (table() if callable(table) else table).items():
                    yield f"{call}:{member}() {column} {_dtype(values)}"


def _returns_table(method: Any) -> bool:
    """Return whether a method or property returns a DataFrame, and needs no arguments."""
    method = getattr(method, "fget", getattr(method, "func", method))
    if not inspect.isfunction(method) or method.__annotations__.get("return") != "pd.DataFrame":
        return False
    return all(one.default is not one.empty for one in list(inspect.signature(method).parameters.values())[1:])


def _dtype(values: pd.Series[Any]) -> str:
    """Return the name of a dtype. Text is `object` before pandas 3, and `str` since."""
    return "text" if values.dtype.name in ("object", "str") else values.dtype.name


if __name__ == "__main__":
    lines = sorted({*recorded_entries(), *(entry for call in CALLS for entry in entries_of(call))})
    RECORD.write_bytes(lzma.compress("\n".join(lines).encode()))
