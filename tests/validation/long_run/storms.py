"""Systems that an outage near the daily peak sometimes tips into a retry storm, which outlasts the peak.

`python -m tests.validation.long_run.storms` compares the long run with a full simulation of the same outages.
"""

from tests.validation.long_run.systems import Outcome, compared

MEANS_PER_S = (7.0, 7.6, 8.2)
"""With one of three servers down, the others are 68 to 80 % busy at the peak."""


def system(mean_per_s: float) -> dict:
    threads = {"threads": {"workers": 1, "queue": 40}}
    users = {"to": "api", "arrivals": {"diurnal": {"mean": f"{mean_per_s}/s", "amplitude": "50%", "period": "24h"}}}
    return {
        "scenario": "storm",
        "run": {"duration": "60d", "warmup": "20s", "replications": 1, "sampling": "none", "long_run": "none"},
        "services": {"api": {"instances": 3, "cores": 1, "cpu": "exponential(130ms)", "concurrency": threads}},
        "traffic": {"users": users | {"timeout": "2600ms", "retry": {"attempts": 3, "server": "another"}}},
        "failures": {"dies": {"crash": "api-1", "mtbf": "16h", "mttr": "exponential(2h)"}},
    }


def both_methods(mean_per_s: float) -> Outcome:
    return compared(system(mean_per_s))


if __name__ == "__main__":
    for mean_per_s in MEANS_PER_S:
        full, *estimate = both_methods(mean_per_s)
        print(f"{mean_per_s}/s: {full:.3g}:", " ".join(f"{share / full:.3f}" for share in estimate), flush=True)
