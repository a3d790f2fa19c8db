"""Run one tool call, confined to a folder. The call, its progress and its answer are lines of JSON."""

import json
import math
import os
import sys
import time
from collections.abc import Callable, Mapping, Sequence
from pathlib import Path
from typing import Any

import sim

MAX_ITEMS, MAX_CHARACTERS = 12, 1000
PROGRESS_INTERVAL_S = 0.5
METRICS = ("throughput_per_s", "availability", "latency_p50_s", "latency_p99_s")
REPORT: Any = sim.report
"""Type checkers do not know the attributes of a function, such as `sim.report.document`."""
Answer = dict[str, Any]


class Worker:
    """The tools, for files below the working directory. `send` receives the messages about progress."""

    def __init__(self, send: Callable[[Answer], None]) -> None:
        self._send, self._reported_s = send, -math.inf

    def call(self, tool: str, *arguments: Any) -> Answer:
        """Return the last message of a call, with the key `answer` or `errors`."""
        try:
            with sim.confined("."):
                return {"answer": shorten(getattr(self, tool)(*arguments))}
        except (sim.DsimError, OSError) as error:
            return {"errors": shorten(str(error).splitlines())}

    def validate(self, source: str, changes: Sequence[str]) -> Answer:
        try:
            scenario = _load(source, changes)
        except sim.DsimError as error:
            return {"valid": False, "errors": str(error).splitlines()}
        errors = [message for messages in scenario.without_plugin.values() for message in messages]
        notes = [str(note) for note in scenario.notes]
        return {"valid": not errors, "errors": errors, "variants": scenario.variants, "notes": notes}

    def run(self, source: str, changes: Sequence[str], variant: str | None, replications: int | None) -> Answer:
        scenario = _load(source, changes)
        variant = variant or scenario.baseline
        results = self._simulate(scenario, [variant], replications)
        sim.why(results, progress=self._report)
        document = REPORT.document(results)
        found = document["variants"][variant]
        cause = found["cause"]
        return {
            "variant": variant,
            "replications": found["replications"],
            "outcome": found["outcome"] or None,
            "summary": list(map(_block_text, document["output"])),
            "cause": cause and _select(cause, "sentence", "is_confirmed"),
            "fix": cause and cause["fix"] and _select(cause["fix"], "sentence", "changes"),
            "traffic": _traffic_rows(found),
            "claims": [_select(claim, "status", "sentence") for claim in document["expect"]],
            "notes": _notes(results, document),
        }

    def compare(self, source: str, changes: Sequence[str], variant: str | None, replications: int | None) -> Answer:
        scenario = _load(source, ())
        variant = variant or scenario.baseline
        scenario.resolve(variant)
        if changes:
            scenario = scenario.beside([*changes, "run.record=none"], variant, f"{variant}-changed")
        if len(scenario.variants) < 2:
            raise sim.DsimError(f"{scenario.name}: has one variant; give changes to compare it with")
        results = self._simulate(scenario, scenario.variants, replications)
        document = REPORT.comparison_document(results, results.compare(variant))
        found = document["comparison"]
        return _select(found, "baseline", "replications", "overall", "verdicts") | {
            "headline": document["headline"],
            "across_unknowns": [entry["sentence"] for entry in found["across_unknowns"].values()],
            "notes": [*found["notes"], *_notes(results, document)],
        }

    def capacity(self, source: str, changes: Sequence[str], variant: str | None, claim: str) -> Answer:
        scenario = _load(source, changes)
        found = sim.capacity(
            scenario,
            claim,
            variants=[variant or scenario.baseline],
            workers=1,
            progress=lambda state: self._report(state.text),
        )
        return _select(REPORT.capacity_document(found), "answers", "notes", "variants", "ranges")

    def fit(self, files: Sequence[str], out: str, rate: str | None) -> Answer:
        target = Path(out)
        if target.suffix != ".yaml" or "\0" in out:
            raise sim.DsimError(f"out: got {out}; must be a file name that ends in .yaml")
        _check_new_file(target)
        fitted = sim.fit(files, name=target.stem, rate=rate, progress=lambda phase, _: self._report(phase))
        document = REPORT.fit_document(fitted, out)
        for path in (target, *map(target.with_name, fitted.files)):
            _check_new_file(path)
        fitted.save(target)
        return _select(document, "file", "recorded", "answer", "forecast", "warnings", "notes") | {
            "services": [_select(row, "name", "instances", "calls", "guessed_calls") for row in document["services"]],
            "assumptions": [_select(row, "question", "assumed", "write", "line") for row in document["assumptions"]],
        }

    def _simulate(self, scenario: sim.Scenario, variants: Sequence[str], replications: int | None) -> sim.Results:
        results = sim.run(
            scenario,
            variants=variants,
            replications=replications,
            workers=1,
            progress=lambda state: self._report(f"{state.done} of {state.jobs} runs finished"),
        )
        results._estimate_long_runs(self._report, workers=1)
        return results

    def _report(self, activity: str) -> None:
        if time.perf_counter() - self._reported_s >= PROGRESS_INTERVAL_S:
            self._reported_s = time.perf_counter()
            self._send({"progress": activity})


def _load(source: str, changes: Sequence[str]) -> sim.Scenario:
    """Load a file or a text. Requests are never recorded, because no tool returns them."""
    is_text = "\n" in source or source.startswith("{")
    scenario = sim.load_text(source, "scenario.yaml", changes) if is_text else sim.load(source, changes)
    return scenario.changed(["run.record=none"]) if scenario.records else scenario


def _check_new_file(path: Path) -> None:
    if not Path(os.path.realpath(path)).is_relative_to(Path.cwd()):
        raise sim.DsimError(f"{path}: is outside the allowed folder; give a relative path as out")
    if os.path.lexists(path):
        raise sim.DsimError(f"{path}: already exists; nothing is overwritten, give another out")


def _select(document: Mapping[str, Any], *keys: str) -> Answer:
    return {key: document[key] for key in keys}


def _block_text(block: Mapping[str, Any]) -> str:
    """Return a block of the default output, with a line for each row."""
    rows = (" | ".join(row) for row in (block["headers"], *block["rows"]) if any(row))
    return "\n".join(filter(None, [block["title"], *rows, block["caption"]]))


def _traffic_rows(variant: Mapping[str, Any]) -> list[Answer]:
    return [{"name": name, **_select(estimates, *METRICS)} for name, estimates in variant["sources"].items()]


def _notes(results: sim.Results, document: Mapping[str, Any]) -> list[str]:
    """Return what qualifies the figures: early stops, violated invariants, bimodal outcomes and idle settings."""
    stops = [f"{run.variant} stopped early: {run.stopped}" for run in results.runs if run.stopped]
    violations = [f"{variant}: {text}" for variant, texts in results.violations().items() for text in texts]
    sentences = [entry["sentence"] for entry in (*document["fates"], *document["notes"])]
    return [text for text in (results.caveat, *stops[:3], *violations[:3], *sentences) if text]


def shorten(value: Any) -> Any:
    """Round numbers to six digits, drop absent values, and cut long lists and texts, marking each cut."""
    match value:
        case float():
            return float(f"{value:.6g}") if math.isfinite(value) else None
        case str() if len(value) > MAX_CHARACTERS:
            return f"{value[:MAX_CHARACTERS]}…"
        case Mapping():
            return {key: short for key, item in value.items() if (short := shorten(item)) is not None}
        case list() | tuple():
            more = [f"… and {len(value) - MAX_ITEMS} more"] if len(value) > MAX_ITEMS else []
            return [*map(shorten, value[:MAX_ITEMS]), *more]
    return value


def main() -> None:
    replies, sys.stdout = sys.stdout, sys.stderr

    def send(message: Answer) -> None:
        print(json.dumps(message), file=replies, flush=True)

    os.chdir(sys.argv[1])
    send(Worker(send).call(*json.loads(sys.stdin.readline())))


if __name__ == "__main__":
    main()
