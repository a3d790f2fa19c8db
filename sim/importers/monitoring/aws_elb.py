"""Parse the access logs of AWS Application and Classic Load Balancers.

Source: "Access logs for your Application Load Balancer". It stamps a line when it responds, and a Classic Load Balancer
when it receives the request. A processing time of -1 means that the target was not reached, or did not respond.
"""

import math
import re
from functools import lru_cache

from sim.core.time_texts import parse_iso_date
from sim.importers.monitoring.log_entries import LineFields

_TIME = r"[0-9-]{10}T[0-9:.]++Z"
_LINE = re.compile(
    rf"(?:(https?|h2|grpcs|wss?) )?({_TIME}) [^ ]++ [^ ]++ ([^ ]++) "
    r'([-0-9.]++ [-0-9.]++ [-0-9.]++) ([-0-9]++ [^ ]++) [0-9]++ [0-9]++ "([^"]*+)"'
)
_TARGET_GROUP, _CREATED = re.compile(r":targetgroup/([^/ ]++)"), re.compile(rf' ({_TIME}) "')
_STATUSES = {"-": 0, "460": 499}
"""No response was sent, or the client gave up."""


@lru_cache(maxsize=1 << 14)
def _durations_s(times: str) -> tuple[float, float]:
    """Return the total time and the target's time."""
    before_s, target_s, after_s = map(float, times.split())
    if target_s < 0.0:
        return math.nan, math.nan
    return target_s + before_s + after_s if before_s >= 0.0 <= after_s else target_s, target_s


def parse_line(text: str) -> LineFields | None:
    if not (found := _LINE.search(text)):
        return None
    protocol, time, target, times, statuses, request = found.groups()
    at_s = parse_iso_date(time).timestamp()
    length_s, waited_s = _durations_s(times)
    code, is_timeout = _outcome(statuses)
    server, upstream = ("", "") if target == "-" else (target, "upstream")
    if protocol:
        if length_s >= 0.0:
            at_s -= length_s
        elif created := _CREATED.search(text, found.end()):
            length_s = at_s - parse_iso_date(created[1]).timestamp()
            at_s -= max(length_s, 0.0)
        upstream = group[1] if (group := _TARGET_GROUP.search(text, found.end())) else upstream
    proxy = "alb" if protocol else "elb"
    return (proxy, at_s, 0.001, request, code, length_s, upstream, server, waited_s, 1, False, is_timeout)


@lru_cache(maxsize=256)
def _outcome(statuses: str) -> tuple[int, bool]:
    """Return the balancer's status, and whether it timed out waiting for the target."""
    status = statuses.partition(" ")[0]
    return int(_STATUSES.get(status, status)), statuses == "504 -"
