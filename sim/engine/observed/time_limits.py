"""The time limits of a call policy in a model description."""

import math
from collections.abc import Mapping


def attempt_limit_s(policy: Mapping[str, float | None]) -> float:
    """Return how long an attempt waits for a server that sends nothing; inf if it has no timeout."""
    return min(policy["timeout_s"] or math.inf, policy.get("read_timeout_s") or math.inf)


def call_limit_s(policy: Mapping[str, float | None]) -> float:
    """Return the time limit of all attempts together; inf if there is none."""
    return min(policy["deadline_s"] or math.inf, policy.get("total_timeout_s") or math.inf)
