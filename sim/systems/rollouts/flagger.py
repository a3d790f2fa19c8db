"""`flagger@1.44`: a canary gets more and more requests while its metrics are good, and none after too many bad checks.

Flagger 1.44.0 (`pkg/controller/scheduler.go`) with Istio. The controller runs once per interval. First it starts as
many canaries as there are old pods; when they are ready, they get the first share of the requests. Each later run
checks the metrics: if they pass, the share grows by a step; if not, it stays. A run compares the number of failed
checks with `threshold` before making its own check, so the rollback comes one run after the last failed check: a bad
version keeps its traffic for `threshold` + 1 intervals. (Flagger's documentation omits the last one.)

When a check passes at the highest share, the old pods get the new version by a rolling update. Then all requests go
back to them, and the canaries stop.

With `match` instead of `step` it is an A/B test: exactly the requests with a label go to the canaries.
"""

__lazy_modules__ = ["sim.systems.rollouts.prometheus"]

import math
import operator
from typing import TYPE_CHECKING

from sim.core.distributions import Parameter
from sim.systems.rollouts.kubernetes import SURGE, UNAVAILABLE, RollingUpdate
from sim.systems.rollouts.prometheus import MEASURES, ScrapedCounters
from sim.systems.rollouts.strategy import Strategy, register

if TYPE_CHECKING:
    from sim.engine.clock import Process

DEADLINE_S = 600.0
"""Time after which pods that are not ready cause a rollback (progressDeadlineSeconds)."""
COMPARISONS = {"<": operator.lt, "<=": operator.le, ">": operator.gt, ">=": operator.ge}


@register
class Flagger(Strategy):
    """Flagger's rollout strategy: progressive shifting of traffic to canaries, or an A/B test."""

    name = "flagger@1.44"
    has_canaries = True
    one_of = ("step", "match")
    parameters = {
        "while": Parameter("claims", "conditions that the canaries' metrics must meet"),
        "step": Parameter(
            "percentage",
            "increase of the canaries' traffic share per check",
            default=0.0,
            at_most=1.0,
            above=0.0,
            example="10%",
        ),
        "max": Parameter("percentage", "the highest share that is checked", default=1.0, above=0.0, at_most=1.0),
        "interval": Parameter("duration", "time between two checks", default=60.0, at_least=10.0),
        "threshold": Parameter("integer", "failed checks that trigger a rollback", default=1, at_least=1),
        "window": Parameter("duration", "how far back a check looks", default=60.0, at_least=10.0),
        "match": Parameter("label", "requests with this label go to the canaries", default=0, above=0, example="beta"),
        "iterations": Parameter(
            "integer", "checks of an A/B test that have to pass", default=10, at_least=1, needs="match"
        ),
    }

    def run(self) -> Process:
        scheduler, service = self.cluster.pods, self.canaries.service
        scheduler.create(self.canaries, scheduler.shares(service, len(service.instances)).elements())
        names = [instance.name for instance in self.canaries.slots]
        self._scrapes = ScrapedCounters(self.cluster, names, self.params["window"])
        try:
            is_good = yield from self._analyse()
        finally:
            self._scrapes.is_needed = False
        if is_good:
            yield from self._promote()
        else:
            self.cluster.route(self.service, 0.0)
        self.delete_canaries()

    def _are_all_pods_ready(self) -> bool:
        scheduler = self.cluster.pods
        return all(map(scheduler.is_ready, [*scheduler.pods_of(self.service), *scheduler.pods_in(self.canaries)]))

    def _analyse(self) -> Process:
        """Send requests to the canaries, and check them. Returns whether the new version is good."""
        share, passed, failed, unready_s = 0.0, 0, 0, 0.0
        while True:
            yield self.cluster.env.timeout(self.params["interval"])
            if not self._are_all_pods_ready():
                unready_s += self.params["interval"]
                if unready_s > DEADLINE_S:
                    self.record("rolled_back", "pods are not ready")
                    return False
                continue
            unready_s = 0.0
            if failed >= self.params["threshold"]:
                self.record("rolled_back", f"after {failed} failed check{'s' if failed > 1 else ''}")
                return False
            if passed and (failure := self._failed_check()):
                failed += 1
                self.record("check_failed", failure)
                continue
            if share >= self.params["max"] or (self.params["match"] and passed >= self.params["iterations"]):
                return True
            passed += 1
            share = min(round(share + self.params["step"], 9), 1.0)
            self.cluster.route(self.service, share, self.params["match"])
            self.record("canary", f"{100.0 * share:g} %" if share else f"with the label, look {passed}")

    def _failed_check(self) -> str:
        """Return the first condition that the metrics violate, with the measured value, or an empty string."""
        increase = self._scrapes.counter_increase()
        for claim in self.params["while"]:
            value = MEASURES[claim.metric](increase)
            if math.isnan(value):
                return f"{claim.text}: no values"
            if not COMPARISONS[claim.op](value, claim.limit):
                return f"{claim.text}: got {value:.4g}"
        return ""

    def _promote(self) -> Process:
        """Promote the new version: roll it out to the pods that ran the old version, then route all requests back to
        those pods."""
        self.record("promoting")
        update = RollingUpdate(self, SURGE, UNAVAILABLE)
        self.cluster.env.process(update.run())
        while not (update.is_done and self._are_all_pods_ready()):
            yield self.cluster.env.timeout(self.params["interval"])
        self.cluster.route(self.service, 0.0)
        yield self.cluster.env.timeout(self.params["interval"])
        self.record("completed")
