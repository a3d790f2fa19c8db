"""Read the end-of-test summary of k6: `--summary-export`, the JSON of `handleSummary`, and the text on the terminal.

Source: the output of k6 1.2.3, in its compact and legacy summary modes.
"""

import re
from collections.abc import Mapping
from dataclasses import replace

from sim.core.errors import DsimError
from sim.importers.loadtests.durations import parse_seconds
from sim.importers.loadtests.json_values import parse_json_values
from sim.importers.loadtests.k6 import NO_REQUESTS
from sim.importers.loadtests.rows import DroppedRows, unsent_notes
from sim.importers.loadtests.stage import QUANTILES, Stage, drop_latencies_if_many_failed, think_time_s

Metrics = Mapping[str, Mapping[str, float]]
"""The statistics of each metric. Times are in milliseconds."""

STEADY = 0.7
"""A test counts as one steady load if this share of its maximum VUs was active on average."""
_SUCCESSFUL = "http_req_duration{expected_response:true}"
_COLOR = re.compile(r"\x1b\[[0-9;]*m")
_LINE = re.compile(r"^[^A-Za-z{\n]{0,20}?([a-z]\w*|\{ expected_response:true \})\.{2,}: *(.*)$", re.MULTILINE)
_SAMPLES = "run k6 with --out json=FILE and give that file"


def is_json(head: str) -> bool:
    """Return whether a file begins like a summary in JSON."""
    is_summary = '"root_group"' in head or re.search(r'"http_req_\w+"\s*:\s*\{', head)
    return head.lstrip().startswith("{") and bool(is_summary)


def is_text(head: str) -> bool:
    """Return whether a file begins like what k6 prints on the terminal."""
    return bool(re.search(r"^[ ✓✗]*http_req_duration\.{2,}:|^ +execution: local$", _COLOR.sub("", head), re.MULTILINE))


def read_json(text: str, source: str) -> list[Stage]:
    """Return one load-test stage (a steady load with its measurements) for each k6 summary in JSON."""
    dropped = DroppedRows()
    stages = [
        _build_stage({name: metric.get("values", metric) for name, metric in summary["metrics"].items()}, source)
        for summary in parse_json_values(text, dropped)
    ]
    return dropped.report(stages, source)


def read_text(text: str, source: str) -> list[Stage]:
    """Return one load-test stage (a steady load with its measurements) for each k6 summary in terminal output."""
    summaries: list[dict[str, dict[str, float]]] = [{}]
    for name, values in _LINE.findall(_COLOR.sub("", text)):
        key = _SUCCESSFUL if name.startswith("{") else name
        if key in summaries[-1]:
            summaries.append({})
        summaries[-1][key] = _parse_statistics(key, values)
    if "maxDuration:" in text and "iterations/s" not in text:  # Iterations that were left at the end did not fail.
        for metrics in summaries:
            metrics.pop("dropped_iterations", None)
    return [_build_stage(metrics, source) for metrics in summaries]


def _parse_statistics(name: str, text: str) -> dict[str, float]:
    pairs = re.findall(r"([\w().]+)=(\S+)", text)
    if name in ("http_req_duration", _SUCCESSFUL, "iteration_duration"):
        return {key: 1000.0 * parse_seconds(value) for key, value in pairs if key != "count"}
    if name == "vus" or name == "vus_max":
        return {key: float(value) for key, value in pairs}
    if name == "http_req_failed":
        return {"value": float(text.partition("%")[0]) / 100.0}
    counter = re.match(r"(\d+) +([\d.]+)/s", text)
    return {"count": float(counter[1]), "rate": float(counter[2])} if counter else {}


def _build_stage(metrics: Metrics, source: str) -> Stage:
    if "http_req_duration" not in metrics or not metrics.get("http_reqs", {}).get("count"):
        raise DsimError(NO_REQUESTS)
    sent, sent_per_s = metrics["http_reqs"]["count"], metrics["http_reqs"]["rate"]
    failed = metrics.get("http_req_failed", {})
    good = sent * (1.0 - failed.get("value", failed.get("rate", 0.0)))
    iterations = metrics.get("iterations", {}).get("count") or sent
    offered = sent * (1.0 + metrics.get("dropped_iterations", {}).get("count", 0.0) / iterations)
    latency = metrics.get(_SUCCESSFUL, metrics["http_req_duration"]) if good else {}
    names = {q: f"p({100 * q:g})" for q in QUANTILES} | ({0.5: "med"} if "med" in latency else {})
    duration_s = sent / sent_per_s
    stage = Stage(
        source=source,
        duration_s=duration_s,
        rate_per_s=offered / duration_s,
        throughput_per_s=good / duration_s,
        count=round(offered),
        mean_s=latency["avg"] / 1000.0 if "avg" in latency else None,
        quantiles_s={q: latency[name] / 1000.0 for q, name in names.items() if name in latency},
        error_share=1.0 - good / offered,
        paced=sent < 1.05 * iterations,
    )
    stage = _with_inferred_load(stage, metrics, iterations / duration_s, sent_per_s)
    stage = replace(stage, notes=(*stage.notes, *unsent_notes(round(offered - sent), source)))
    if not failed:
        note = f"{source} has no http_req_failed, so every request that was sent is assumed to have succeeded."
        stage = replace(stage, notes=(*stage.notes, note))
    return stage if _SUCCESSFUL in metrics else drop_latencies_if_many_failed(stage)


def _with_inferred_load(stage: Stage, metrics: Metrics, iterations_per_s: float, sent_per_s: float) -> Stage:
    """Return the stage with its load set as open-loop or closed-loop, judged by the mean number of active virtual users
    (from Little's law)."""
    most = metrics.get("vus", {}).get("max", 0.0)
    active = iterations_per_s * metrics.get("iteration_duration", {}).get("avg", 0.0) / 1000.0
    has_dropped = bool(metrics.get("dropped_iterations", {}).get("count"))
    uses_all_vus = most > 0.0 and most == metrics.get("vus_max", {}).get("max")
    if has_dropped and (stage.error_share or 0.0) > 0.02 and active >= STEADY * most > 0.0:
        return replace(stage, max_in_flight=round(most))
    is_mostly_sent = has_dropped and sent_per_s > 0.98 * (stage.rate_per_s or 0.0)
    if uses_all_vus and active and not is_mostly_sent:
        if active < STEADY * most and has_dropped:  # an arrival rate that overloaded the system only at times
            raise DsimError(
                f"averages over a changing load ({active:.1f} of {most:g} VUs were active on average); {_SAMPLES}"
            )
        if active < STEADY * most:
            # Throughput and mean latency are those of the mean number of VUs if the ramp stays on one side of
            # saturation. Percentiles are not.
            note = (
                f"{stage.source} averages over a changing load, and is taken as its mean of {active:.1f} of {most:g} "
                f"VUs, without percentiles. This may understate the capacity; {_SAMPLES}."
            )
            stage = replace(stage, quantiles_s={}, notes=(note,))
        users = round(most if active > 0.9 * most else active)
        mean_s = metrics["http_req_duration"].get("avg", 0.0) / 1000.0
        think_s = think_time_s(active, sent_per_s, mean_s)
        return replace(stage, rate_per_s=None, users=max(users, 1), think_s=think_s, paced=False)
    note = f"{stage.source} is taken as one steady rate. If the load changed during the test, {_SAMPLES}."
    return replace(stage, notes=(note,))
