"""Seeded small systems with incidents of every kind, and with overload but no incident."""

import numpy as np

import sim

DURATION_S, WARMUP_S = 100, 5
KINDS = ("one", "overlapping", "apart", "in one variant", "random", "spike", "rollout", "overload", "queue", "storm")


def generated(seed: int) -> sim.Scenario:
    """Return a gateway before an API, in two variants. `seed` decides the kind of incident and all sizes."""
    rng, kind = np.random.default_rng(seed), KINDS[seed % len(KINDS)]

    def pick(*options):
        return options[rng.integers(len(options))]

    def fault(at_s: int, *, may_last: bool = True) -> dict:
        target = pick({"crash": "api-1"}, {"crash": "api"}, {"pause": "api-2"}, {"slow": "api", "factor": 0.1})
        lasts = may_last and rng.random() < 0.25
        return {"at": f"{at_s}s", **target, **({} if lasts else {"for": f"{rng.integers(4, 16)}s"})}

    rate, start_s = int(pick(20, 40, 60)), int(rng.integers(25, 40))
    api = {"instances": 3, "cpu": "exponential(10ms)", **pick({}, {}, {"fail": "3%"})}
    users = {"to": "gateway", "arrivals": f"poisson({rate}/s)", "timeout": "2s"}
    users |= pick({}, {}, {"slo": {"latency": "400ms"}})
    document = {
        "scenario": f"incident-{seed}",
        "run": {
            "duration": f"{DURATION_S}s",
            "warmup": f"{WARMUP_S}s",
            "replications": 3,
            "record": "all",
            "seed": seed,
        },
        "services": {"gateway": {"steps": [{"call": "api"}]}, "api": api},
        "traffic": {"users": users},
        "variants": {"plain": {}, "checked": {"services.gateway.calls.api.health": "haproxy"}},
    }
    document["run"]["long_run"] = "none"
    if kind in ("one", "overlapping", "apart"):
        document["failures"] = {"first": fault(start_s, may_last=kind == "one")}
        if kind != "one":
            document["failures"]["second"] = fault(start_s + (2 if kind == "overlapping" else 35))
    elif kind == "in one variant":
        document["variants"]["checked"]["failures.only here"] = fault(start_s)
    elif kind == "random":
        renewal = {"mtbf": "exponential(50s)", "mttr": "4s"}
        document["failures"] = {"flaky": {"crash": pick("api-1", ["api-1", "api-2"]), **renewal}}
    elif kind == "spike":
        users["arrivals"] = {"spike": {"base": f"{rate}/s", "peak": "400/s", "at": f"{start_s}s", "for": "8s"}}
    elif kind == "rollout":
        api |= {"io": "100ms", "start": {"boot": "4s"}}
        document["rollouts"] = {"release": {"at": f"{start_s}s", "service": "api"}}
    elif kind == "overload":
        api["cpu"], users["arrivals"] = (
            "100ms",
            pick("poisson(40/s)", {"ramp": {"from": "5/s", "to": "50/s", "over": "100s"}}),
        )
        users.pop(pick("timeout", "slo"), None)
    elif kind == "queue":
        document["stores"] = {"mq": {"rabbitmq": {"queues": {"jobs": {}}}}}
        document["services"]["gateway"]["steps"].append({"publish": "mq.jobs"})
        cpu_ms = round(1000 / rate * pick(0.5, 0.9))
        document["services"]["worker"] = {"cpu": f"{cpu_ms}ms", "consume": {"mq.jobs": {"prefetch": 4}}}
        document["failures"] = {"stall": {"at": f"{start_s}s", "pause": "worker", "for": "15s"}}
    else:
        api |= {"cpu": "exponential(50ms)", "concurrency": {"threads": {"workers": 1}}}
        users |= {"arrivals": "poisson(40/s)", "retry": {"attempts": 3}, "timeout": "1s"}
        document["failures"] = {"stall": {"at": f"{start_s}s", "pause": "api", "for": pick("500ms", "1s", "5s")}}
    return sim.load(document)
