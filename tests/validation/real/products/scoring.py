"""Simulates a measured design question, and scores the result.

python -m tests.validation.real.products.scoring [--new] prints each simulated figure beside the measured one.
"""

import json
import sys
from pathlib import Path
from statistics import mean

import yaml

import sim

FOLDER = Path(__file__).parent
RUN = {"duration": "40s", "warmup": "2s", "replications": 20, "record": "all"}
MEASURES = "failed_pct", "p50_ms", "p99_ms"


def read_questions(name):
    document = yaml.safe_load((FOLDER / name).read_text("utf-8"))
    return {question: scenario for question, scenario in document.items() if not question.startswith("x-")}


def read_measurements(name):
    return json.loads((FOLDER.parent / "data" / name).read_text("utf-8"))["questions"]


def simulate(scenario):
    """Return the verdict on the second design, and each design's mean figures as the real runs compute them."""
    results = sim.run(sim.load({"run": RUN} | scenario), workers=1)
    [verdict] = results.compare().overall.values()
    return verdict.word, (job_figures if "stores" in scenario else request_figures)(results)


def job_figures(results):
    jobs = results.flows().query("kind == 'job'").groupby("variant", sort=False, observed=True)
    return {
        name: {
            "failed_pct": 100 * (1 - flow.ok.sum() / flow.offered.sum()),
            "p50_ms": 1000 * flow.latency_p50_ok_s.mean(),
            "p99_ms": 1000 * flow.latency_p99_ok_s.mean(),
        }
        for name, flow in jobs
    }


def request_figures(results):
    designs = {}
    measured = results.requests().query("2 <= intended_s < 40")
    for name, requests in measured.groupby("variant", sort=False, observed=True):
        latencies_s = requests[requests.outcome == "ok"].groupby("replication").latency_s
        designs[name] = {
            "failed_pct": 100 * (requests.outcome != "ok").groupby(requests.replication).mean().mean(),
            "p50_ms": 1000 * latencies_s.quantile(0.5, "lower").mean(),
            "p99_ms": 1000 * latencies_s.quantile(0.99, "lower").mean(),
        }
    return designs


def real_verdict(designs):
    """The first measure whose means differ by more than 10 % and 0.1 decides, as a large difference does in dsim."""
    first, second = designs.values()
    for measure in (measure for measure in MEASURES if measure in first):
        old, new = mean(first[measure]), mean(second[measure])
        if abs(old - new) > max(0.1 * max(old, new), 0.1):
            return "better" if new < old else "worse"
    return "equal"


def is_share_right(simulated_pct, real_pcts):
    """Return whether a failed share is within 25 % or 0.5 points of the mean of the real runs."""
    return abs(simulated_pct - mean(real_pcts)) <= max(0.25 * mean(real_pcts), 0.5)


def print_table(questions, measurements):
    for name, real in measurements.items():
        verdict, designs = simulate(questions[name])
        for design, runs in real["designs"].items():
            cells = [f"{designs[design][key]:.1f} / {mean(runs[key]):.1f}" for key in MEASURES if key in runs]
            miss = "" if is_share_right(designs[design]["failed_pct"], runs["failed_pct"]) else " (miss)"
            print(name, design, " | ".join(cells) + miss, sep=" | ")
        print(name, "verdict", f"{verdict} / {real_verdict(real['designs'])}", sep=" | ", flush=True)


if __name__ == "__main__":
    prefix = "new-" if "--new" in sys.argv else ""
    print_table(read_questions(f"{prefix}questions.yaml"), read_measurements(f"{prefix}products.json"))
