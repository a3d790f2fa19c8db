"""Generate systems in two regions. Consecutive seeds take every profile and every transport in turn."""

import numpy as np
import yaml

from sim.model.forms.clients import TRANSPORTS
from sim.scenario.sections.profile_names import BUILT_IN, FOLDER

PROFILES = {name: yaml.safe_load((FOLDER / f"{name}.yaml").read_text("utf-8")) for name in BUILT_IN}
PROXIES = ("nginx", "haproxy", "envoy", "caddy")
CALLERS = [{"transport": name} for name in TRANSPORTS] + [{"profile": name} for name in PROFILES]
"""What decides how `front` calls `api`."""
MEAN_BYTES = {"1kB": 1e3, "20kB": 2e4, "120kB": 1.2e5, "1MB": 1e6, "exponential(60kB)": 6e4}
RATE = 60.0
"""Requests a second: steady traffic, which leaves no path idle for a retransmission timeout."""


def system(seed):
    """Return a scenario in which the users and `front` are in the west, and call `api` in the east."""
    rng = np.random.default_rng(seed)

    def pick(*options):
        return options[rng.integers(len(options))]

    request, response = pick("1kB", "1kB", "20kB", "120kB"), pick(*MEAN_BYTES)
    link = {"latency": pick("5ms", "35ms")}
    if pick(True, False):  # a link that is busy, so that its load shows in the latency
        load_bps = 8.0 * RATE * max(MEAN_BYTES[request], MEAN_BYTES[response])
        link["bandwidth"] = f"{load_bps / pick(0.3, 0.6):.0f}bps"
    caller = CALLERS[seed % len(CALLERS)]
    call = {"call": "api", **({"transport": caller["transport"]} if "transport" in caller else {})}
    front = {"region": "west", "instances": 1, "steps": [call]}
    if "profile" in caller:
        front = _with_profile(front, caller["profile"])
    api = {"region": "east", "instances": 2, "cores": 2, "request": request, "response": response}
    api["steps"] = [{"cpu": pick("2ms", "exponential(3ms)")}, {"io": "5ms"}]
    tree = {
        "run": {"duration": "12s", "warmup": "4s", "replications": 4},
        "network": {"regions": {"east": ["east-a"], "west": ["west-a"]}, "across_regions": link},
        "services": {"front": front, "api": api},
        "traffic": {"users": {"to": "front", "from": {"region": "west"}, "arrivals": f"poisson({RATE:g}/s)"}},
    }
    if pick(True, False):
        tree["stores"] = {"db": {"postgres": {"primary": "east", "replicas": ["east"]}}}
        api["steps"].append({"call": pick("db.read", "db.write")})
    return tree


def _with_profile(service, profile):
    """Give a service a profile, but keep its place, its steps and ample workers."""
    own = PROFILES[profile].get("service", {})
    service = {**service, "profile": profile}
    if "concurrency" in own:
        service["concurrency"] = {"threads": {"workers": 200}}
    if own.get("provider"):
        service["provider"] = False
    if own.get("edge"):
        service["edge"] = False
    return service
