"""Claims about a system's metrics, such as `shoppers.p99 < 400ms` or `p99 < 50% of no_cache`."""

from dataclasses import dataclass
from typing import Literal

Op = Literal["<", "<=", ">", ">="]


@dataclass(frozen=True, slots=True)
class Claim:
    """A comparison, by `op`, of a metric with `limit`, or with `limit` times the same metric of the variant `of`.

    `metric` is a name allowed in `expect:`, and `limit` is in seconds, per second, or a share. Without a `source`, the
    claim covers all traffic. It counts the requests that began in [after_s, before_s); None means the whole measured
    part of the run.
    """

    text: str
    metric: str
    op: Op
    limit: float
    of: str | None = None
    source: str | None = None
    after_s: float | None = None
    before_s: float | None = None
    title: str = ""


@dataclass(frozen=True, slots=True)
class Expectation:
    """An entry of a scenario's `expect:`: assertions (claims) such as `p99 < 400ms`, each evaluated separately.
    `variant` is None if they apply to all variants."""

    claims: tuple[Claim, ...]
    variant: str | None = None
