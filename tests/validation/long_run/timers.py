"""Small systems with one timer, from a second to a day, and outages that are shorter or longer than it.

Their load is so low that a full simulation of 1,600 outages is affordable. It gives the truth, and the limit of each
system's claim is a multiple of that. `python -m tests.validation.long_run.timers FIRST STOP` prints the comparison.
"""

import math
import sys
from collections.abc import Callable
from typing import NamedTuple

import numpy as np

import sim
from sim.core.compiled.histogram import bin_edges

DAY_S = 86400.0
OUTAGES, REPLICATIONS = 200, 8
TRUTH_PRECISION, ERRORS = 0.12, 2.36
"""The full simulation is lengthened if its half-width, which is this many standard errors, exceeds this share."""
REQUESTS_PER_TIMER, MOST_PER_S = 20, 20.0
LIMIT_FACTORS = (0.3, 0.6, 1.6, 3.0)
"""The share of bad requests that a claim allows, relative to the truth."""
PROVIDER = {"io": "10ms"}


def seconds(time_s: float) -> str:
    return f"{time_s:.3f}s"


def calling(policy: dict, instances: int = 1, **others) -> dict:
    """Return a system whose `api` calls a `provider` with this policy."""
    api = {"steps": [{"call": "provider"}], "calls": {"provider": {"timeout": "2s", **policy}}}
    return {"services": {"api": api, "provider": PROVIDER | {"instances": instances}}, **others}


def local_cache(timer_s: float) -> tuple[dict, dict]:
    return calling({"cache": {"local": {"entries": 10, "ttl": seconds(timer_s)}}}), {"errors": "provider"}


def stale_answers(timer_s: float) -> tuple[dict, dict]:
    cache = {"in": "hot", "ttl": seconds(timer_s / 4), "stale_if_error": seconds(timer_s)}
    return calling({"cache": {"shared": cache}}, stores={"hot": "redis"}), {"errors": "provider"}


def breaker(timer_s: float) -> tuple[dict, dict]:
    return calling({"breaker": {"gobreaker": {"open_for": seconds(timer_s)}}}), {"errors": "provider"}


def ejection(timer_s: float) -> tuple[dict, dict]:
    times = {"out_for": seconds(timer_s), "longest": seconds(timer_s), "sweep": seconds(timer_s / 4)}
    return calling({"eject": {"envoy": times | {"share": "50%"}}}, 2), {"errors": "provider-1"}


def health_check(timer_s: float) -> tuple[dict, dict]:
    return calling({"health": {"haproxy": {"interval": seconds(timer_s)}}}, 2), {"crash": "provider-1"}


def dns_record(timer_s: float) -> tuple[dict, dict]:
    dns = {"ttl": seconds(timer_s), "health": {"haproxy": {"interval": seconds(timer_s / 4)}}}
    return calling({}, 2, registry={"dns": dns}), {"crash": "provider-1"}


def boot(timer_s: float) -> tuple[dict, dict]:
    system = calling({})
    system["services"]["provider"]["start"] = {"boot": seconds(timer_s)}
    return system, {"crash": "provider"}


def patient_caller(timer_s: float) -> tuple[dict, dict]:
    return calling({"timeout": seconds(timer_s)}), {"pause": "provider"}


def late_retry(timer_s: float) -> tuple[dict, dict]:
    backoff = {"initial": seconds(timer_s), "max": seconds(timer_s), "jitter": "none"}
    return calling({"retry": {"attempts": 2, "backoff": backoff}}), {"crash": "provider"}


def job_deadline(timer_s: float) -> tuple[dict, dict]:
    services = {"api": {"steps": [{"publish": "jobs.mail"}]}, "provider": PROVIDER | {"consume": {"jobs.mail": {}}}}
    return {"stores": {"jobs": {"sqs": {"queues": {"mail": {}}}}}, "services": services}, {"crash": "provider"}


KINDS: tuple[Callable[[float], tuple[dict, dict]], ...] = (
    *(local_cache, stale_answers, breaker, ejection, health_check),
    *(dns_record, boot, patient_caller, late_retry, job_deadline),
)


class Case(NamedTuple):
    name: str
    tree: dict
    full_s: float
    """The length of one replication of the full simulation."""
    within_s: float | None
    """A slower request is bad, and the claim is about a percentile."""
    has_jobs: bool
    factor: float


def case(number: int) -> Case:
    rng, kind = np.random.default_rng([2, number]), KINDS[number % len(KINDS)]
    timer_s = DAY_S ** rng.uniform()
    outage_s = max(timer_s * 10.0 ** rng.uniform(-1.0, 1.0), 1.0)
    mtbf_s, rate_per_s = 10.0 * max(timer_s, outage_s), min(REQUESTS_PER_TIMER / min(timer_s, outage_s), MOST_PER_S)
    full_s = OUTAGES * mtbf_s
    has_curve, has_deployments, has_percentile = (rng.random(3) < 0.35).tolist()

    tree, fault = kind(timer_s)
    repair = f"exponential({seconds(outage_s)})" if rng.random() < 0.5 else seconds(outage_s)
    tree["failures"] = {"outage": fault | {"mtbf": seconds(mtbf_s), "mttr": repair}}
    rate = f"{rate_per_s:.6f}/s"
    daily = {"diurnal": {"mean": rate, "amplitude": "80%", "period": seconds(min(DAY_S, full_s / 20))}}
    users = {"to": "api", "arrivals": daily if has_curve else f"poisson({rate})", "timeout": "none"}
    if kind in (local_cache, stale_answers):
        users["key"] = f"uniform({rng.choice([1, 3])})"
    if has_deployments:
        times = {"at": "10s", "for": seconds(min(timer_s, outage_s) / 4), "repeat": seconds(2.7 * mtbf_s)}
        tree["failures"]["deployment"] = {"restart": "provider" if kind is job_deadline else "api"} | times
    within_s = timer_s if kind is job_deadline else None
    if has_percentile and kind is not job_deadline:
        within_s = 0.1
        tree["failures"]["slow"] = {"slow": "provider", "factor": 0.05, "mtbf": seconds(3 * mtbf_s), "mttr": repair}
    tree |= {"scenario": "timer", "traffic": {"users": users}, "run": {"seed": number + 1, "long_run": "always"}}
    marks = "".join(mark for mark, has in zip("CDP", (has_curve, has_deployments, within_s), strict=True) if has)
    name = f"{kind.__name__} {timer_s:.0f} s, outages of {repair} {marks}"
    return Case(name, tree, full_s, within_s, kind is job_deadline, float(rng.choice(LIMIT_FACTORS)))


class Share(NamedTuple):
    """A share of bad requests, with its 95 % interval."""

    value: float
    low: float
    high: float


def full_simulation(one: Case) -> Share:
    run = {"duration": seconds(one.full_s), "drain": seconds(one.full_s / OUTAGES), "replications": REPLICATIONS}
    run |= {"warmup": seconds(one.full_s / OUTAGES), "sampling": "none", "long_run": "none"}
    results = sim.run(sim.load(one.tree | {"run": one.tree["run"] | run}), workers=1)
    if (share := _bad_share(one, results)).high > (1.0 + TRUTH_PRECISION) * share.value:
        share = _bad_share(one, results.more(3 * REPLICATIONS))
    return share


def _bad_share(one: Case, results: sim.Results) -> Share:
    shares = []
    for scope in (run.scope(run.all_work if one.has_jobs else "source", "users") for run in results.runs):
        edges_s, counts = bin_edges()[scope.latency.bins], scope.latency.bin_counts
        good = counts[edges_s < (one.within_s or np.inf)].sum()
        shares.append(1.0 - good / scope.intended_request_count)
    mean, half_width = float(np.mean(shares)), ERRORS * float(np.std(shares, ddof=1)) / len(shares) ** 0.5
    return Share(mean, mean - half_width, mean + half_width)


class Outcome(NamedTuple):
    truth: Share
    estimate: Share
    verdict: str
    right_verdict: str

    @property
    def is_covered(self) -> bool:
        """Whether the difference is within the interval, combined with that of the full simulation."""
        value, low, high = self.estimate
        reach = high - value if self.truth.value > value else value - low
        return abs(self.truth.value - value) <= math.hypot(reach, self.truth.high - self.truth.value)

    @property
    def is_wrong(self) -> bool:
        return self.verdict not in ("undecided", self.right_verdict)


def judged(one: Case, truth: Share) -> Outcome:
    """Return what `sim.check` says about a claim whose limit is a multiple of the truth."""
    allowed = min(one.factor * max(truth.value, 1e-4), 0.9)
    claim = f"errors < {100 * allowed:.6f}%"
    if one.within_s:
        claim = f"{'done_' * one.has_jobs}p{100 * (1 - allowed):.4f} < {seconds(one.within_s)}"
    tree = one.tree | {"expect": [claim]}
    share = f"within_{round(1000 * one.within_s)}ms" if one.within_s else "availability"
    tree["expect"].append(f"{'provider.main.' * one.has_jobs}{share} > 1%")
    claimed, good = sim.check(sim.load(tree), budget="10runs", workers=1).judged
    estimate = Share(1.0 - good.value.value, 1.0 - good.value.high, 1.0 - good.value.low)
    return Outcome(truth, estimate, claimed.status, "holds" if truth.value < allowed else "fails")


def both_methods(number: int) -> Outcome:
    one = case(number)
    return judged(one, full_simulation(one))


def described(number: int, outcome: Outcome) -> str:
    ratios = " ".join(f"{share / (outcome.truth.value or 1.0):.3f}" for share in outcome.estimate)
    flaws = ["MISSES"] * (not outcome.is_covered) + ["WRONG"] * outcome.is_wrong
    return f"{number} {case(number).name}: {outcome.truth.value:.3g}: {ratios} {outcome.verdict} {' '.join(flaws)}"


if __name__ == "__main__":
    for number in range(int(sys.argv[1]), int(sys.argv[2])):
        print(described(number, both_methods(number)), flush=True)
