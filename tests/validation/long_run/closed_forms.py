"""Series, parallel and k-of-n systems of independent components, whose availability has a closed form.

A component is up for the share mtbf / (mtbf + mttr) of the time, whatever the distributions (Barlow & Proschan,
Statistical Theory of Reliability and Life Testing, 1975, section 7.1).

`python -m tests.validation.long_run.closed_forms FIRST STOP` prints the cases with these numbers.
"""

import math
import sys
from typing import NamedTuple

import numpy as np

import sim
from sim.core.statistics import Estimate

MTBF_S = {"minute": 60.0, "day": 86400.0, "year": 365 * 86400.0}
STRUCTURES = ("series", "parallel", "k of n")
REPAIRS = ("exponential({}s)", "{}s", "{{lognormal: {{mean: {}s, cv: 1.5}}}}")
LEAST_MTTR_S = 0.3
"""Requests take 0.1 ms, so that they meet one state even in the shortest outages."""


class Case(NamedTuple):
    name: str
    text: str
    unavailability: float


def case(number: int) -> Case:
    rng = np.random.default_rng(number)
    structure, frequency = STRUCTURES[number % 3], list(MTBF_S)[number // 3 % 3]
    count = int(rng.integers({"series": 1, "parallel": 2, "k of n": 3}[structure], 4 if structure == "parallel" else 6))
    needed = {"series": count, "parallel": 1, "k of n": int(rng.integers(2, max(count, 3)))}[structure]
    mtbf_s = MTBF_S[frequency]
    # Most systems should fail more than one request in a million, where the interval has to be narrow.
    lowest = max(-3.5, -6.5 / (count - needed + 1))
    mttr_s = round(max(mtbf_s * 10.0 ** rng.uniform(lowest, -1.3), LEAST_MTTR_S), 3)
    down = mttr_s / (mtbf_s + mttr_s)
    too_many = range(count - needed + 1, count + 1)
    unavailability = sum(math.comb(count, j) * down**j * (1.0 - down) ** (count - j) for j in too_many)

    parts, kind = [f"part{index}" for index in range(count)], rng.choice(["crash", "errors"])
    calls = ", ".join(f"{{call: {part}}}" for part in parts)
    steps = f"[{calls}]" if structure == "series" else f"[{{parallel: {{of: [{calls}], need: {needed}}}}}]"
    services = f"web: {{steps: {steps}}}, " + ", ".join(f"{part}: {{io: 0.1ms}}" for part in parts)
    retry, targets = "none", ", ".join(parts)
    if structure == "parallel" and count == 2:  # the usual way to write it
        services, retry, targets = (
            "web: {instances: 2, io: 0.1ms}",
            "{attempts: 2, server: another, backoff: none}",
            "web-*",
        )
    text = f"""
scenario: closed-form
run: {{duration: {rng.choice(["1min", "10min", "1h"])}, seed: {number + 1}}}
services: {{{services}}}
traffic: {{users: {{to: web, arrivals: poisson({rng.choice([5, 50, 200])}/s), timeout: 1s, retry: {retry}}}}}
failures:
  out: {{{kind}: [{targets}], mtbf: {mtbf_s}s, mttr: {str(rng.choice(REPAIRS)).format(mttr_s)}}}
expect: [errors < 50%]
"""
    return Case(f"{needed} of {count}, a fault a {frequency}, {mttr_s:g} s", text, unavailability)


def claimed_errors(one: Case) -> Estimate:
    """Return the share of errors by which `sim.check` judges the case."""
    return sim.check(sim.load_text(one.text, "case.yaml"), workers=1).judged[0].value


if __name__ == "__main__":
    for number in range(int(sys.argv[1]), int(sys.argv[2])):
        one = case(number)
        errors, truth = claimed_errors(one), one.unavailability
        verdict = "covers" if errors.low <= truth <= errors.high else "MISSES"
        print(f"{number} {one.name}: {truth:.3g} {verdict} {errors.value / truth:.3f} ±{errors.half_width / truth:.3f}")
