"""Say what was assumed in reading an access log. `proxies` names the program of each upstream."""

from collections.abc import Iterator, Sequence

import numpy as np

from sim.importers.monitoring.json_layouts import UNKNOWN_PROXY
from sim.importers.monitoring.latency import is_mostly_one_tick
from sim.importers.monitoring.log_entries import NO_STATUS


def assumption_notes(rows: np.ndarray, proxies: Sequence[str], where: str) -> Iterator[str]:
    """Yield the notes on how latencies, failures and retries were counted."""
    if is_mostly_one_tick(rows["length"]):
        yield f"Most times in {where} are 0 or 1 ms, and accurate only to the log's resolution."
    if "haproxy" in proxies:
        yield "HAProxy's latencies exclude the time in which the client sent its request (TR or Tq), if it is logged."
    if "caddy" in proxies and (rows["status"] == 499).any():
        yield "Caddy's requests with status 0 that took over 5 ms are assumed to be abandoned."
    if retried := int((rows["tries"] > 1).sum()):
        yield f"The proxy tried {retried:,} requests more than once; all their tries count as one call."


def status_warnings(rows: np.ndarray, where: str) -> Iterator[str]:
    """Yield a warning if requests have no status."""
    if count := int((rows["status"] == int(NO_STATUS)).sum()):
        yield f"Requests without a status are assumed to have succeeded: {count:,} of {len(rows):,} in {where}."


def unit_warnings(rows: np.ndarray, proxies: Sequence[str], where: str) -> Iterator[str]:
    """Yield a warning if the times may have another unit than the one they were read in."""
    nginx_s, stated_s = (
        rows["length"][np.array([proxy == name for proxy in proxies])[rows["upstream"]]]
        for name in ("nginx", UNKNOWN_PROXY)
    )
    if doubt := _unit_doubt(nginx_s):  # also any unknown JSON layout
        yield (
            f"The request times of {where} {doubt}, and were read as seconds. If they have another "
            "unit, the latencies and the capacity are wrong; convert them to seconds."
        )
    # Many configurations of nginx log its seconds under a key such as duration_ms.
    if len(stated_s := stated_s[stated_s > 0.0]) and np.quantile(stated_s, 0.25) < 0.001:
        yield (
            f"Many request times of {where} are below 1 ms in the unit that the log states. If they are "
            "seconds, as in nginx, the latencies and the capacity are wrong; rename their key to request_time."
        )


def _unit_doubt(times: np.ndarray) -> str:
    """Return why request times may not be nginx's seconds with three decimals, or ""."""
    if not len(times := times[times > 0.0]):
        return ""
    if (times == np.floor(times)).all():
        return "are all whole numbers"
    if (median := float(np.median(times))) >= 1.0:
        return f"have a median of {median:,.1f}"
    return "have more decimals than nginx writes" if (np.abs(times - times.round(3)) > 1e-6).any() else ""
