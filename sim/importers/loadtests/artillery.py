"""Read the JSON report and the terminal output of Artillery. Checked against runs of 1.7.9 and 2.0.21."""

import re
from collections.abc import Mapping, Sequence
from typing import Any

from sim.core.errors import DsimError
from sim.importers.loadtests.artillery_periods import Period, build_period, combine_periods, stages_of_periods
from sim.importers.loadtests.json_values import parse_json_values
from sim.importers.loadtests.rows import with_notes
from sim.importers.loadtests.stage import Stage

_COLOR = re.compile(r"\x1b\[[0-9;]*m")
_HEADING = re.compile(r"Metrics for period to: \S+ \(width: ([\d.]+)s\)|Summary report @")
_COUNTER = re.compile(r"^\s*((?:http|errors|vusers)\.[^\n]*?): [. ]*(\d[\d.]*)", re.MULTILINE)
_DAMAGED_COUNTER = re.compile(r"^ *(?:http\.codes|errors)\.\w+: \.++ *+(?!\s*\d)", re.MULTILINE)
_V1_RATE = re.compile(r"(?:Mean response/sec|RPS sent): *([\d.]+|NaN)")
"""The rate of sent requests, under both labels (`stats2.js` of Artillery 1.7.9)."""
_V1_USERS = {"created": "scenariosCreated", "completed": "scenariosCompleted", "skipped": "scenariosAvoided"}
_V1_HEADING = re.compile(r"(Report|Summary report|Complete report) @")
_V1_SECTION = re.compile(r"^( *)(\S[^\n]*):\n((?:\1 +\S.*\n?)+)", re.MULTILINE)


def is_json(head: str) -> bool:
    has_counters = re.search(r'"(scenariosCreated|(core\.)?vusers\.created[^"]*)"\s*:', head)
    return head.lstrip().startswith("{") and bool(has_counters and re.search('"(aggregate|intermediate)"', head))


def is_text(head: str) -> bool:
    return bool(_HEADING.search(head) or (_V1_HEADING.search(head) and _V1_RATE.search(head)))


def read_json(text: str, source: str) -> list[Stage]:
    """Return the periods of steady load in the report of `artillery run --output`."""
    report = next(parse_json_values(text))
    entries = sorted(
        report.get("intermediate") or (), key=lambda entry: str(entry.get("period") or entry.get("timestamp"))
    )
    periods, total = list(map(_json_period, entries)), _json_period(report["aggregate"])
    if periods and "mean" not in total.latency_ms:
        total = total._replace(latency_ms={**total.latency_ms, "mean": combine_periods(periods).latency_ms.get("mean")})
    return stages_of_periods(periods, total, source)


def _json_period(entry: Mapping[str, Any]) -> Period:
    if "rps" in entry:  # version 1
        counters = {f"http.codes.{code}": count for code, count in entry["codes"].items()}
        counters |= {"http.requests": entry["rps"]["count"], "errors.all": sum(entry["errors"].values())}
        duration_s = entry["rps"]["count"] / entry["rps"]["mean"] if entry["rps"]["mean"] else 0.0
        counters |= {f"vusers.{name}": entry.get(key) or 0 for name, key in _V1_USERS.items()}
        times_ns = [time for time in entry.get("latencies") or () if isinstance(time, int | float)]
        mean = {"mean": sum(times_ns) / len(times_ns) / 1e6} if times_ns else {}
        return build_period(duration_s, counters, {"http.response_time": entry["latency"] | mean})
    counters, summaries, histograms = (
        {name.removeprefix("engine."): value for name, value in entry.get(key, {}).items()}
        for key in ("counters", "summaries", "histograms")
    )
    for name, histogram in histograms.items():  # Some reports of version 2 have no mean.
        if name in summaries and histogram.get("count") and "sum" in histogram:
            summaries[name].setdefault("mean", histogram["sum"] / histogram["count"])
    duration_s = (entry.get("lastCounterAt", 0) - entry.get("firstCounterAt", 0)) / 1e3
    return build_period(duration_s, counters, summaries)


def read_text(text: str, source: str) -> list[Stage]:
    """Return the periods of steady load in what `artillery run` printed, for one or more runs."""
    if _V1_RATE.search(text):
        return _read_v1_text("\n".join(map(str.rstrip, _COLOR.sub("", text).splitlines())), source)
    pieces, periods, stages = _HEADING.split(_COLOR.sub("", text)), list[Period](), list[Stage]()
    for width, block in zip(pieces[1::2], pieces[2::2], strict=True):
        if _DAMAGED_COUNTER.search(block):
            raise DsimError(
                "has a count of responses or errors without a number; give the output as Artillery wrote it"
            )
        counters = {name: float(value) for name, value in _COUNTER.findall(block)}
        summaries = {
            name: {key: float(value) for key, value in re.findall(r"(\w+): [. ]*(\d[\d.]*)", lines)}
            for name, lines in re.findall(r"(http\.response_time[.\w]*):((?:\s+\w+: .*)+)", block)
        }
        if width:
            periods.append(build_period(float(width), counters, summaries))
        else:
            duration_s = counters["http.requests"] / counters["http.request_rate"]
            stages += stages_of_periods(periods, build_period(duration_s, counters, summaries), source)
            periods = []
    return stages + (stages_of_periods(periods, combine_periods(periods), source) if periods else [])


def _read_v1_text(text: str, source: str) -> list[Stage]:
    if "http.request_rate" in text:
        raise DsimError("has the output of both Artillery 1 and 2; give each as a file of its own")
    pieces, periods, stages = _V1_HEADING.split(text), list[Period](), list[Stage]()
    for heading, block in zip(pieces[1::2], pieces[2::2], strict=True):
        if heading == "Report":
            periods.append(_v1_period(block))
        else:
            stages += _v1_stages(periods, _v1_period(block), source)
            periods = []
    return stages + (_v1_stages(periods, None, source) if periods else [])


def _v1_stages(periods: Sequence[Period], total: Period | None, source: str) -> list[Stage]:
    """Estimate the requests that each period sent from its rate, because under overload fewer of them end.

    The rate counts from the period's first request, so after a pause it is too high, and only the totals are used.
    """
    periods = [*(one._replace(duration_s=10.0, sent=10.0 * one.sent_per_s) for one in periods[:-1]), *periods[-1:]]
    total = total or combine_periods(periods)
    stages = stages_of_periods(periods if sum(one.sent for one in periods[1:-1]) <= total.sent else [], total, source)
    if all(stage.is_open for stage in stages):
        stages = with_notes(stages, f"{source} is assumed to be open-loop; if it used maxVusers, give its JSON report.")
    return with_notes(stages, f"The numbers of sent requests in {source} are estimated from its rates and responses.")


def _v1_period(block: str) -> Period:
    """Parse one report of Artillery 1. Errors other than failed checks stand for requests without a response."""
    sections = {
        name: {key.strip(): float(value) for key, value in re.findall(r"(?m)^(.+): (\d[\d.]*)\s*$", lines)}
        for _, name, lines in _V1_SECTION.findall(block)
    }
    rate, completed = _V1_RATE.search(block), re.search(r"Requests completed: *(\d+)", block)
    counters = {f"http.codes.{code}": count for code, count in sections.get("Codes", {}).items()}
    if not rate or not completed or sum(counters.values()) != int(completed[1]):
        raise DsimError("has a report that lacks its rate or status codes; give the complete output of an HTTP test")
    if "http.codes.0" in counters:
        raise DsimError(
            "has the status code 0 of WebSocket messages; must be the report of a test that sends HTTP requests"
        )
    errors = sum(count for name, count in sections.get("Errors", {}).items() if not name.startswith("Failed"))
    sent, per_s = int(completed[1]) + errors, float(rate[1].replace("NaN", "0"))
    latency_ms = sections.get("Response time (msec)") or sections.get("Request latency", {})
    counters |= {"http.requests": sent, "errors.all": errors}
    users = re.findall(r"Scenarios (launched|completed): *(\d+)", block)
    counters |= {f"vusers.{name.replace('launched', 'created')}": int(count) for name, count in users}
    counters["vusers.failed"] = sum(sections.get("Errors", {}).values())
    period = build_period(sent / per_s if per_s else 0.0, counters, {"http.response_time": latency_ms})
    return period._replace(sent_per_s=per_s)
