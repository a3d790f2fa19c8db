"""What people claim of a system: `shoppers.p99 < 400ms`, or `p99 < 50% of no_cache`."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Literal

Op = Literal["<", "<=", ">", ">="]


@dataclass(frozen=True, slots=True)
class Claim:
    """`metric` is `op` than `limit`, or than `limit` times the same metric of the variant `of`.

    `metric` is a name that `expect:` knows; `limit` is in seconds, per second, or a share. Without a `source` the claim
    is about all traffic taken together. It counts the requests that ended in [after_s, before_s); None stands for the
    whole measured part of the run.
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
    """An entry of `expect:`; each of its claims is judged by itself. `variant` is None where all are meant."""

    claims: tuple[Claim, ...]
    variant: str | None = None
