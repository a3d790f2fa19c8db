"""Stale reads: the share of reads that returned an older version than the last acknowledged write of their key."""

import math
from collections.abc import Collection, Sequence

from sim.core.recent import RecentValues
from sim.core.statistics import Estimate, Shares
from sim.engine.measures.measure import MARGIN, FlowKind, Measure, MeasureInput, register
from sim.engine.measures.wording import change_clause
from sim.engine.observed.run import Run
from sim.engine.observed.stale_reads import STALE_READS, ReadCounts

_MOST_KEPT_RUNS = 1024
_RECENT_ETCD_READS = RecentValues[int](_MOST_KEPT_RUNS)
"""Each traffic class asks for this count, which takes a pass over all endpoints."""
LEAST_SHARE = 0.002
"""Lower bound on the baseline's share when computing the largest difference that counts as equal."""
UNCHECKED_ENDPOINT = ".get_stale"
"""The end of the name of etcd's serializable reads. They can be stale, but etcd's values have no versions here."""


@register
class StaleReads(Measure):
    name, claim, label, heading = "stale_read_share", "stale", "stale reads", "Stale reads"
    unit, better, place = "share", "less", 58
    _flow_kinds: Collection[FlowKind] = ("class", "class in a region", "endpoint", "job")

    def stale_count(self, counts: ReadCounts) -> int:
        return counts.stale

    def stale_and_all_reads(self, run: Run, seen: MeasureInput) -> tuple[int, int]:
        """Return the stale reads and all reads of one run; (0, 0) if the reads were not checked.

        If no store reads from replicas and no call is cached, nothing can be stale, and each request counts as a read.
        """
        if seen.flow:
            work = seen.scope(run).work
            return int(work.get("stale_reads", 0)), int(work.get("reads", 0))
        if not run.logged(STALE_READS):
            return 0, 0 if _has_caches(seen) or _count_etcd_reads(run) else seen.scope(run).intended_request_count
        chosen = _logged_counts(run, seen)
        stale = sum(map(self.stale_count, chosen))
        return (0, 0) if self.is_unknown(chosen) else (stale, sum(counts.reads for counts in chosen))

    def is_unknown(self, chosen: Sequence[ReadCounts]) -> bool:
        """Return whether no stale read was found, although reads or writes without keys may hide some."""
        return any(counts.unmatched_reads for counts in chosen) and not any(counts.stale for counts in chosen)

    def of_run(self, run: Run, seen: MeasureInput) -> float:
        stale, reads = self.stale_and_all_reads(run, seen)
        return stale / reads if reads else math.nan

    def samples(self, seen: MeasureInput) -> Shares:
        counts = [self.stale_and_all_reads(run, seen) for run in seen.runs]
        return Shares([stale for stale, _ in counts], [reads for _, reads in counts], "reads", counts_successes=False)

    def margin(self, base: float, share: float = MARGIN) -> float:
        return share * max(base, LEAST_SHARE)

    def matters(self, seen: MeasureInput, *, claimed: bool) -> bool:
        return claimed or any(self.stale_and_all_reads(run, seen)[0] for run in seen.runs)

    def sentence(self, of: Estimate, seen: MeasureInput) -> str:
        if not any(run.logged(STALE_READS) for run in seen.runs):
            return "none: no store is both written and read at replicas"
        chosen = [counts for run in seen.runs for counts in _logged_counts(run, seen)]
        unchecked = _unchecked_reads_text(chosen)
        if etcd_reads := sum(map(_count_etcd_reads, seen.runs)):
            unchecked += f". {etcd_reads:,} reads by `get_stale` are not checked"
        if not of.value:
            return f"none of {sum(self.samples(seen).trials):,} reads{unchecked}"
        own = MissedOwnWrites().samples(seen).estimate()
        share = "all of these" if own.value == of.value else f"{self.text(own, spread=False)} of the reads"
        missed = f"; {share} miss the write of their own request" if own.value else ""
        return f"{self.text(of)} of the reads return an outdated value{_origin_text(chosen)}{missed}{unchecked}"

    def missing_value_sentence(self, of: Estimate) -> str:
        return (
            "not measured: this needs a database in `stores` or a `read_model` that is read and written by traffic "
            "with `key`, and a run without sampling. Reads of etcd are not checked"
        )

    def change_text(self, before: Estimate, now: Estimate) -> str:
        old, new = (self.text(one, spread=False) if one.value else "0 %" for one in (before, now))
        return change_clause(self.label, old, new, rises=now.value > before.value)


@register
class MissedOwnWrites(StaleReads):
    """The share of reads that violate read-your-writes: they miss a write that their own request has made."""

    name, claim, label, heading = "missed_own_write_share", "stale_own", "reads that miss their own write", "Own writes"
    place = 59
    _flow_kinds = ()

    def stale_count(self, counts: ReadCounts) -> int:
        return counts.missed_own_write

    def is_unknown(self, chosen: Sequence[ReadCounts]) -> bool:
        return False  # a request's own write needs no key

    def matters(self, seen: MeasureInput, *, claimed: bool) -> bool:
        return claimed

    def sentence(self, of: Estimate, seen: MeasureInput) -> str:
        return f"{self.text(of) if of.value else 'none'} of the reads miss the write of their own request"


def _logged_counts(run: Run, seen: MeasureInput) -> list[ReadCounts]:
    """Return the counts of each store for the traffic classes and the interval that are measured."""
    lines = run.logged(STALE_READS)
    if not lines:
        return []
    logged = [ReadCounts.from_json(line.detail) for line in lines if line.subject in seen.names]
    interval = seen.span or ReadCounts.from_json(lines[0].detail)[:2]  # the measured interval is logged first
    return [counts for counts in logged if (counts.from_s, counts.to_s) == tuple(interval)]


def _origin_text(chosen: Sequence[ReadCounts]) -> str:
    """Return a clause that says how many of the stale reads are cache hits, if any are."""
    hits, stale = sum(counts.stale_cache_hits for counts in chosen), sum(counts.stale for counts in chosen)
    if hits in (0, stale):
        return ", always from a cache" if hits else ""
    return f", from a cache in {hits:,} of {stale:,} cases"


def _unchecked_reads_text(chosen: Sequence[ReadCounts]) -> str:
    """Return the sentences about reads that were not checked, each with a leading full stop."""
    hits, unmatched = sum(counts.unchecked_hits for counts in chosen), sum(counts.unmatched_reads for counts in chosen)
    text = f". {hits:,} cache hits are not checked, because no writes to their data are known" if hits else ""
    return text + (
        f". {unmatched:,} reads are not checked, because they or the writes have no `key`" if unmatched else ""
    )


def _count_etcd_reads(run: Run) -> int:
    """Return the number of measured requests to `get_stale`."""

    def count() -> int:
        endpoints = (scope for scope in run.scopes if scope.kind == "endpoint")
        return sum(scope.cohort.offered for scope in endpoints if scope.name.endswith(UNCHECKED_ENDPOINT))

    return _RECENT_ETCD_READS.get(run, None, count)


def _has_caches(seen: MeasureInput) -> bool:
    return seen.outline is not None and bool(seen.outline.caches)
