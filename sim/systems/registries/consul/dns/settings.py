"""The scenario keys of Consul's DNS interface. The defaults are those of `dns_config` in `agent/config/default.go`."""

from dataclasses import dataclass

from sim.core.parameters import Settings, setting
from sim.core.tuning import INTERVAL

MAX_UDP_ANSWERS = 8
"""The upper bound of `udp_answer_limit` (`agent/dns.go`: `maxUDPAnswerLimit`)."""
DEFAULT_UDP_ANSWERS = 3


@dataclass(frozen=True)
class ConsulDns(Settings):
    """Settings of Consul's DNS interface."""

    ttl_s: float = setting(
        "duration",
        "time to live of an answer; callers keep each for at least 1 s",
        0.0,
        at_least=0,
        example="30s",
        also=("service_ttl",),
        tuning=INTERVAL.within(1.0),
    )
    allow_stale: bool = setting("flag", "any server answers from its own state, also without a leader", True)
    udp_answer_limit: int | None = setting(
        "integer",
        "most instances in an answer, drawn at random, for callers without `edns: true`",
        None,
        at_least=1,
        at_most=MAX_UDP_ANSWERS,
        example="3",
        left_out="3 for callers with `edns: false`, such as nginx; otherwise all instances",
    )

    def answer_limit(self, sends_edns: bool | None) -> int | None:
        """Return the most instances in an answer. Consul does not limit the answers to queries with EDNS."""
        if sends_edns is None:
            return self.udp_answer_limit
        return None if sends_edns else self.udp_answer_limit or DEFAULT_UDP_ANSWERS
