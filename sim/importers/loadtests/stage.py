"""One stage of a load test: a steady load, and what was measured under it."""

from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from typing import Literal

QUANTILES = (0.5, 0.9, 0.95, 0.99)
"""The latency quantiles that are kept from the results of a load test."""
MOSTLY_SUCCESSFUL = 0.8
"""Minimum success rate at which a load test's latencies are kept, if the tool mixes failed requests into them."""


@dataclass(frozen=True, kw_only=True)
class Stage:
    """A period of steady load in a load test. It is open-loop (`rate_per_s`) or closed-loop (`users`), never both.

    A figure that the tester did not report is None. Times are in seconds, and shares are from 0 to 1.
    """

    source: str
    """Where the stage comes from, for messages, such as `k6.json (k6), 0 to 60 s`."""
    duration_s: float | None = None
    rate_per_s: float | None = None
    """The offered load of an open-loop stage, in user requests per second."""
    users: int | None = None
    """The number of concurrent users or connections of a closed-loop stage."""
    think_s: float = 0.0
    """The mean pause of a user between a response and the next request."""
    throughput_per_s: float | None = None
    """The rate of successful responses."""
    count: int | None = None
    """The number of requests that the figures are based on, including those that failed."""
    mean_s: float | None = None
    """The mean latency of successful requests."""
    quantiles_s: Mapping[float, float] = field(default_factory=dict)
    """The latency of successful requests by quantile, such as `{0.5: 0.021, 0.99: 0.18}`."""
    error_share: float | None = None
    """The share of requests that failed, timed out, or were dropped by the tester."""
    timeout_s: float | None = None
    """The time after which the tester gave up on a request."""
    endpoints: tuple[str, ...] = ()
    """The endpoints of the scenario (`service.endpoint`) at which latency was measured. Empty means at the client."""
    paced: bool = False
    """Whether an open stage sent its requests at even intervals, as k6 and vegeta do, and not as a Poisson process."""
    max_in_flight: int | None = None
    """The maximum number of requests that the load generator of an open-loop stage could have outstanding, if it
    reached that limit."""
    notes: tuple[str, ...] = ()
    """The assumptions that were made when this stage was read from the load test's file, as full sentences."""
    summary_tool: Literal["", "gatling", "locust"] = field(default="", compare=False)
    """The tool, if this is its summary of a whole test that another of its files describes in more detail."""
    has_custom_events: bool = field(default=False, compare=False)
    """Whether the file shows events other than requests. Set only on the first stage."""
    rate_limited_share: float = field(default=0.0, compare=False)
    """The share of requests that were rejected with status 429. It is part of `error_share`."""
    median_bound_s: float | None = field(default=None, compare=False)
    """An upper bound on the median latency of successful requests, where the tester mixes them with failed ones."""

    def __post_init__(self) -> None:
        if (self.rate_per_s is None) == (self.users is None):
            raise ValueError(f"{self.source}: a stage needs either rate_per_s or users")

    @property
    def is_open(self) -> bool:
        """Whether requests were sent at a given rate, regardless of the responses."""
        return self.rate_per_s is not None

    @property
    def load(self) -> str:
        """The load in words, such as `24/s` or `8 users`."""
        if self.rate_per_s is not None:
            return f"{self.rate_per_s:.3g}/s" if self.rate_per_s < 1000 else f"{self.rate_per_s:,.0f}/s"
        return "1 user" if self.users == 1 else f"{self.users:,} users"


def think_time_s(users: float, requests_per_s: float, mean_latency_s: float) -> float:
    """Return the think time that Little's law implies, or 0 where it is within the error of the measurement."""
    cycle_s = users / requests_per_s
    return cycle_s - mean_latency_s if mean_latency_s < 0.93 * cycle_s else 0.0


def drop_latencies_if_many_failed(stage: Stage) -> Stage:
    """Drop a stage's latencies if many requests failed, for testers that mix successful and failed requests in them."""
    if (stage.error_share or 0.0) <= 1.0 - MOSTLY_SUCCESSFUL:
        return stage
    note = f"The latencies of {stage.source} include many failed requests, so only its throughput and errors are used."
    bound_s = min(
        (s for q, s in stage.quantiles_s.items() if 2.0 * q >= 1.0 + (stage.error_share or 0.0)), default=None
    )
    return replace(stage, mean_s=None, quantiles_s={}, median_bound_s=bound_s, notes=(*stage.notes, note))
