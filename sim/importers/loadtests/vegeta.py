"""Read the results of vegeta (`vegeta encode` as JSON or CSV) and its reports (`vegeta report` as text or JSON).

Sources: `lib/results.go` at commit 061ff647, `lib/metrics.go` at commit 05aff318, and text reports of version 12.8.4.
A result is stamped when its request is sent, and a status from 200 to 399 is a success. Times are in nanoseconds.
"""

import math
import re
from collections.abc import Mapping
from dataclasses import replace
from functools import partial
from itertools import chain

import msgspec
import numpy as np

from sim.core.errors import DsimError
from sim.importers.loadtests.durations import parse_seconds
from sim.importers.loadtests.json_values import parse_json_values, timestamp_s
from sim.importers.loadtests.rate_limits import mark_rate_limited
from sim.importers.loadtests.requests import LoadTestRequests, cut_into_stages
from sim.importers.loadtests.rows import DroppedRows, Text, parse_lines, read_runs, text_chunks
from sim.importers.loadtests.stage import MOSTLY_SUCCESSFUL, QUANTILES, Stage, drop_latencies_if_many_failed

_MIN_REQUESTS_PER_WORKER = 15
"""With fewer, the requests in flight may instead be the growing backlog of an open-loop test."""
_CSV_ROW = re.compile(r"^(\d{19}),(\d{1,3}),(\d+),\d+,\d+,", re.MULTILINE)
_REPORT_START = re.compile(r"^[^\S\n]*(?=Requests\s+\[total, rate)", re.MULTILINE)
_REPORT_LINE = re.compile(r"^[^\S\n]*(Requests|Duration|Latencies|Success)\s+\[(.*?)\]\s+(.*)$", re.MULTILINE)


def _has_keys(head: str, *keys: str) -> bool:
    return head.lstrip()[:1] in ("{", "[") and all(re.search(rf'"{key}"\s*:', head[:2000]) for key in keys)


def is_json(head: str) -> bool:
    """Return whether a file begins like results in JSON."""
    return _has_keys(head, "code", "timestamp", "latency", "bytes_out")


def is_csv(head: str) -> bool:
    """Return whether a file begins like results in CSV, which have no header."""
    return bool(_CSV_ROW.search(head.lstrip()[:2000]))


def is_binary(head: str) -> bool:
    """Return whether a file begins like results in Go's gob encoding, which starts with the names of the fields."""
    return "\0" in head[:200] and all(name in head[:300] for name in ("Result", "Timestamp", "Latency", "BytesOut"))


def is_json_report(head: str) -> bool:
    """Return whether a file begins like the output of `vegeta report -type=json`."""
    return _has_keys(head, "latencies", "50th", "requests", "success")


def is_text_report(head: str) -> bool:
    """Return whether a file begins like the output of `vegeta report`."""
    return bool(_REPORT_START.search(head))


def refuse_binary(text: str, source: str) -> list[Stage]:
    """Raise an error that explains how to convert results in the binary encoding."""
    raise DsimError("is in vegeta's binary encoding; convert it with: vegeta encode FILE > results.json")


class _Result(msgspec.Struct):
    timestamp: str
    code: int
    latency: float


_decode_result = msgspec.json.Decoder(_Result, strict=False).decode


def _parse_json_line(line: str) -> tuple[float, ...]:
    result = _decode_result(line)
    return timestamp_s(result.timestamp), result.code, result.latency


def _parse_csv_line(line: str) -> tuple[float, ...]:
    if not (row := _CSV_ROW.match(line.lstrip())):
        raise ValueError("not a result")
    return float(row[1]) * 1e-9, float(row[2]), float(row[3])


def read_json(text: Text, source: str) -> list[Stage]:
    """Return the stages (periods of steady load) of vegeta results in JSON."""
    chunks, dropped = text_chunks(text), DroppedRows()
    first = next(chunks, "")
    chunks = chain([first], chunks)
    if not re.search(r"^\{.*\} *$", first, re.MULTILINE):  # indented, or in a list
        chunks = (msgspec.json.encode(result).decode() for result in parse_json_values("".join(chunks)))
    return dropped.report(_read_stages(parse_lines(chunks, _parse_json_line, 3, dropped), source), source)


def read_csv(text: Text, source: str) -> list[Stage]:
    """Return the stages (periods of steady load) of vegeta results in CSV."""
    dropped = DroppedRows()
    return dropped.report(_read_stages(parse_lines(text, _parse_csv_line, 3, dropped), source), source)


def _read_stages(rows: np.ndarray, source: str) -> list[Stage]:
    start_s, code, latency_ns = rows.reshape(-1, 3).T
    stages = cut_into_stages(LoadTestRequests(start_s, latency_ns * 1e-9, (code >= 200) & (code < 400)), source)
    return mark_rate_limited(stages, (code == 429).sum())


def read_json_report(text: str, source: str) -> list[Stage]:
    """Return one load-test stage (a steady load with its measurements) for each vegeta report in JSON."""
    stages: list[Stage] = []
    earliest = None
    dropped = DroppedRows()
    for report in parse_json_values(text, dropped):
        latencies_s = {name.removesuffix("th"): value * 1e-9 for name, value in report["latencies"].items()}
        total_s = (report["duration"] + report["wait"]) * 1e-9
        if earliest is not None and earliest == report.get("earliest"):
            stages.pop()  # -every repeats the report of one attack while it runs
        earliest = report.get("earliest")
        stage = _build_stage(source, report["requests"], report["rate"], report["success"], total_s, latencies_s)
        stages += mark_rate_limited([stage], (report.get("status_codes") or {}).get("429", 0))
    return dropped.report(_finish_stages(stages), source)


def read_text_report(text: str, source: str) -> list[Stage]:
    """Return one load-test stage (a steady load with its measurements) for each vegeta text report."""
    reports = filter(str.strip, _REPORT_START.split(text)[1:])
    return read_runs([partial(_read_one_text_report, report) for report in reports], source)


def _read_one_text_report(report: str, source: str) -> Stage:
    lines = {  # The first of each counts: later ones belong to a report that lost its start.
        title: dict(zip(names.split(", "), values.replace(",", " ").split(), strict=False))
        for title, names, values in reversed(_REPORT_LINE.findall(report))
    }
    count, rate_per_s = int(lines["Requests"]["total"]), float(lines["Requests"]["rate"])
    success = float(lines["Success"]["ratio"].rstrip("%")) / 100.0
    latencies_s = {name: parse_seconds(value) for name, value in lines["Latencies"].items()}
    total_s = parse_seconds(lines["Duration"]["total"])
    stage = drop_latencies_if_many_failed(_build_stage(source, count, rate_per_s, success, total_s, latencies_s))
    return mark_rate_limited([stage], sum(map(int, re.findall(r"\s429:([0-9]+)", report)[:1])))[0]


def _build_stage(
    source: str, count: int, rate_per_s: float, success: float, total_s: float, latencies_s: Mapping[str, float]
) -> Stage:
    if count < 2 or rate_per_s <= 0.0 or total_s <= 0.0:
        raise DsimError(f"reports {count} requests; must be the report of an attack that ran")
    stage = Stage(
        source=source,
        duration_s=count / rate_per_s,
        rate_per_s=rate_per_s,
        throughput_per_s=count * success / total_s,
        count=count,
        mean_s=latencies_s.get("mean"),
        quantiles_s={q: latencies_s[name] for q in QUANTILES if (name := f"{100 * q:g}") in latencies_s},
        error_share=1.0 - success,
        paced=True,
    )
    return stage if _has_set_rate(count, rate_per_s) else _with_worker_limit(stage, count, rate_per_s, total_s)


def _has_set_rate(count: int, rate_per_s: float) -> bool:
    """Return whether a rate looks like a value of `-rate`: a round one, or an integer that ran for whole seconds."""
    pace_per_s = rate_per_s * (count - 1) / count  # vegeta divides by the time from the first request to the last.
    settings = [float(f"{pace_per_s:.2g}")]
    settings += [float(f"{60 * pace_per_s:.2g}") / 60] if pace_per_s < 20 else []
    whole = max(round(pace_per_s), 1)
    settings += [whole] if (count + 1) % whole <= 1 else []  # The last request may be missing.
    settings += [float(f"{pace_per_s:.3g}")] if f"{pace_per_s:.2e}"[2:4] in ("25", "75") else []
    return any(math.isclose(pace_per_s, setting, rel_tol=0.001, abs_tol=0.006) for setting in settings)


def _with_worker_limit(stage: Stage, count: int, rate_per_s: float, total_s: float) -> Stage:
    """Make a stage closed-loop if Little's law gives a whole number of busy workers, as with `-max-workers`.

    A report has neither option. After the last request is sent, a worker stays busy for part of one latency.
    """
    mean_s, sending_s = stage.mean_s or 0.0, count / rate_per_s
    busy = count * mean_s / (sending_s + min((total_s - sending_s) / 2.0, mean_s))
    workers = round(busy)
    is_closed = workers > 0 and 0.95 * workers <= busy <= 1.02 * workers
    is_closed &= count >= _MIN_REQUESTS_PER_WORKER * workers and (stage.error_share or 0.0) <= 1 - MOSTLY_SUCCESSFUL
    assumed = f"closed-loop with -max-workers={workers}" if is_closed else "one steady rate"
    note = (
        f"{stage.source} does not seem to have kept a set -rate, and is taken as {assumed}; give the output of "
        "`vegeta encode` to be sure."
    )
    stage = replace(stage, notes=(note,))
    return replace(stage, rate_per_s=None, users=workers, paced=False) if is_closed else stage


def _finish_stages(stages: list[Stage]) -> list[Stage]:
    if len(stages) > 1:
        stages = [replace(stage, source=f"{stage.source}, run {number}") for number, stage in enumerate(stages, 1)]
    return [drop_latencies_if_many_failed(stage) for stage in stages]
