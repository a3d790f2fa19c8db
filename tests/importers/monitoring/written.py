"""A simulated known system, and its requests in the formats of Prometheus and of proxy logs."""

import os
from collections import defaultdict
from collections.abc import Iterable
from functools import cache
from pathlib import Path
from typing import NamedTuple

import numpy as np
import yaml

import sim
from sim.importers.fitting.fit import Fit
from tests.importers.fitting.recorded import SERVER, simulated

SHOP = """
services:
  front:
    endpoints:
      look: [{io: {lognormal: {mean: 20ms, cv: 0.6}}}, {call: stock}]
      buy: [{io: exponential(90ms)}, {call: stock}, {fail: 5%}]
  stock: {steps: [{io: exponential(6ms)}, {repeat: {times: 2, steps: [{call: db}]}}]}
  db: {io: {lognormal: {mean: 9ms, cv: 1}}}
traffic: {users: {to: {front.look: 80%, front.buy: 20%}, arrivals: poisson(50/s)}}
"""
BOUNDS_S = (0.005, 0.01, 0.025, 0.05, 0.075, 0.1, 0.25, 0.5, 0.75, 1, 2.5, 5)
NOW_S = 1_767_225_600


class Request(NamedTuple):
    caller: str
    service: str
    endpoint: str
    at_s: float
    length_s: float
    failed: bool


@cache
def requests() -> tuple[Request, ...]:
    spans = simulated(SHOP, "62s")
    service = {(span.trace, span.id): span.service for span in spans}
    served, first_us = [span for span in spans if span.kind == SERVER], min(span.start_us for span in spans)
    return tuple(
        Request(
            service.get((span.trace, span.parent), "") if span.service != "front" else "",
            span.service,
            span.name.rpartition(".")[2],
            (span.start_us - first_us) / 1e6,
            (span.end_us - span.start_us) / 1e6,
            span.failed,
        )
        for span in served
    )


def of_front() -> list[Request]:
    return [request for request in requests() if request.service == "front"]


def histogram(name: str, labelled: Iterable[tuple[str, float]], unit_s: float = 1.0, stamp: str = "") -> str:
    """Of labels and lengths. The buckets stand in no order."""
    lengths_s, lines = defaultdict(list), [f"# TYPE {name} histogram"]
    for labels, length_s in labelled:
        lengths_s[labels].append(length_s)
    for labels, samples_s in lengths_s.items():
        lines.append(f'{name}_bucket{{{labels},le="+Inf"}} {len(samples_s)}{stamp}')
        for bound_s in sorted(BOUNDS_S, key=str, reverse=True):
            lines.append(
                f'{name}_bucket{{{labels},le="{bound_s / unit_s:g}"}} {np.sum(np.array(samples_s) <= bound_s)}{stamp}'
            )
        lines += [
            f"{name}_sum{{{labels}}} {sum(samples_s) / unit_s}{stamp}",
            f"{name}_count{{{labels}}} {len(samples_s)}{stamp}",
        ]
    return "\n".join(lines) + "\n"


def fitted(folder: Path, *texts: str, **options) -> Fit:
    """Of files that were written a minute after each other."""
    files = [folder / f"got{number}.txt" for number in range(len(texts))]
    for number, (file, text) in enumerate(zip(files, texts, strict=True)):
        file.write_text(text, "utf-8")
        os.utime(file, (NOW_S + 60 * number,) * 2)
    return sim.fit(files, **options)


def tree(found: Fit):
    return yaml.safe_load(found.text)


def misses(found: Fit, truth: dict[str, list[Request]]) -> list[str]:
    """Rates within 2 %, p50 within 10 % and p99 within 20 % of the requests themselves, and errors within 3 σ."""
    rows, missed = {agreement.source: agreement for agreement in found.agreements}, []
    for name, own in truth.items():
        p50_s, p99_s = np.quantile([request.length_s for request in own if not request.failed], [0.5, 0.99])
        errors, got = np.mean([request.failed for request in own]), rows[name].simulated
        for what, was, now, within in (
            ("rate", len(own) / 60.0, rows[name].per_s, 0.02),
            ("p50", p50_s, got.p50_s, 0.1),
            ("p99", p99_s, got.p99_s, 0.2),
            ("errors", errors, got.errors, 3.0 / np.sqrt(max(errors * got.count, 1))),
        ):
            missed += [f"{name}: {what} {now:.3g} for {was:.3g}"] * (not abs(now - was) <= within * was)
    return missed
