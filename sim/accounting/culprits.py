"""The traced requests whose critical paths end at one service, with the load and the faults of their period."""

from collections import defaultdict
from collections.abc import Collection, Sequence
from functools import cached_property

from sim.accounting.window_counts import PeriodMetrics, TracedRequests
from sim.engine.observed.amplifiers import CacheOutline
from sim.engine.observed.outline import FaultOutline, Outline

FEW = 0.1
"""A run is left out of the reported numbers if it has less than this fraction of the failed or slow requests of the
worst run."""
STAMPEDE_MISSES = 5.0
"""Number of misses of one key during its refill that counts as a cache stampede."""
NETWORK_TARGETS = ("link", "traffic")
CUT_OFF = ("dead", "silent", "way")


class Culprit:
    """The cause of the failed or slow requests that were traced to one service, or to the services hit by one fault.

    `blamed` is the service that most requests were traced to. `how` and `first` describe the most common problem.
    """

    def __init__(self, outline: Outline, followed: Sequence[TracedRequests]) -> None:
        self.all = followed
        weights: dict[tuple[str, str], float] = defaultdict(float)
        last_s = max((traced.blame.last_s for traced in followed if traced.blame.how != "barred"), default=0.0)
        for _, blame in followed:  # an open breaker is a symptom, unless it long outlasts the other problems
            is_effect = blame.how == "barred" and last_s > (blame.first_s + blame.last_s) / 2.0
            weights[blame.how, blame.path[-1]] += blame.requests * (FEW * FEW if is_effect else 1.0)
        self.how, self.blamed = max(weights, key=weights.__getitem__)
        self.parts = [
            traced for traced in followed if (traced.blame.how, traced.blame.path[-1]) == (self.how, self.blamed)
        ]
        self.first = max(self.parts, key=lambda traced: traced.blame.requests).blame
        self.counted = PeriodMetrics(
            outline, [traced for traced in self.parts if traced.blame.requests >= FEW * self.first.requests]
        )
        self.chain = tuple(self.first.path)

    @cached_property
    def requests_by_instance(self) -> dict[str, int]:
        """Return the number of failed or slow requests that were traced to each instance of the culprit service."""
        found: dict[str, int] = defaultdict(int)
        for name, count in (item for traced in self.parts for item in traced.blame.instances.items()):
            found[name] += count
        return dict(found)

    @cached_property
    def active_fault(self) -> FaultOutline | None:
        """Return a fault that was active at the culprit when the requests arrived, or None."""
        instances = () if self.how == "queue" else self.requests_by_instance
        return None if self.how == "barred" else self._fault_at(self.blamed, instances)

    def _fault_at(self, service: str, instances: Collection[str]) -> FaultOutline | None:
        outline = self.counted.service_outline(service)
        places = [place for place in outline.instances + outline.spare if not instances or place.name in instances]
        here = {("service", service), *(("instance", at.name) for at in places), *(("node", at.node) for at in places)}
        for fault in self.counted.active_faults(0.0 if self.how in CUT_OFF else 1.0 / 3.0):
            is_network = fault.target[0] in NETWORK_TARGETS and self.how in CUT_OFF
            if is_network or not here.isdisjoint((fault.target, *fault.takes_down)):
                return fault
        return None

    @cached_property
    def stampeding_cache(self) -> CacheOutline | None:
        """Return the cache whose expiring entries caused many simultaneous misses of one key, if such a stampede caused
        the failures."""
        run, outline = self.counted.run, self.counted.outline
        hottest = max(source.hottest_key_share for source in outline.sources)
        for cache in outline.caches if self.how in ("work", "queue") and not self.active_fault else ():
            if cache.service in self.chain and cache.can_stampede(run):
                lookups, misses = cache.lookup_and_miss_rates(run)
                refill_s = max(self.first.spent_s, run.scope("service", self.blamed).latency.mean_s)
                duplicates = lookups * hottest / cache.copies * refill_s
                if misses < lookups / 2.0 and duplicates >= STAMPEDE_MISSES and cache.ttl_s < run.end_s:
                    return cache
        return None

    @property
    def is_fault(self) -> bool:
        """Return whether the cause is a fault that can affect several services in the same way."""
        return self.active_fault is not None and (self.how in CUT_OFF or self.active_fault.target[0] == "node")

    @property
    def cause_key(self) -> str:
        """Return a key that is equal for culprits with the same underlying cause."""
        if self.active_fault and self.is_fault:
            return f"“{self.active_fault.cause}”"
        return self.blamed

    @property
    def service_names(self) -> tuple[str, ...]:
        affected = (self.blamed, *(traced.blame.path[-1] for traced in self.all))
        return tuple(dict.fromkeys(affected)) if self.is_fault else (self.cause_key,)
