"""The shares of affected or unserved tenants, of disconnected long-lived clients, and of incomplete answers."""

import math
from collections.abc import Collection

from sim.core.statistics import Estimate
from sim.core.words import listed
from sim.engine.measures.measure import MARGIN, FlowKind, Measure, MeasureInput, register
from sim.engine.observed.amplifiers import downstream_services
from sim.engine.observed.clients import CONNECTED, DOWN_BELOW, GATHERED, TENANTS, client_counts
from sim.engine.observed.optional_calls import incomplete_shares
from sim.engine.observed.run import Run
from sim.engine.observed.unrecorded import Unrecorded

LEAST_SHARE = 0.002


class ClientShare(Measure):
    """The ratio of two logged counts."""

    unit, better, limits_load = "share", "less", True
    event, part, whole, needs = TENANTS, "", "active", "tenants"
    _flow_kinds: Collection[FlowKind] = ()

    def count(self, run: Run, seen: MeasureInput, key: str) -> float:
        return float(sum(counts[key] for counts in client_counts(run, self.event, seen.names, seen.span)))

    def mean(self, seen: MeasureInput, key: str) -> float:
        return sum(self.count(run, seen, key) for run in seen.runs) / len(seen.runs)

    def of_run(self, run: Run, seen: MeasureInput) -> float:
        return self.count(run, seen, self.part) / (self.count(run, seen, self.whole) or math.nan)

    def _weight(self, run: Run, seen: MeasureInput) -> float | None:
        return self.count(run, seen, self.whole)

    def margin(self, base: float, share: float = MARGIN) -> float:
        return share * max(base, LEAST_SHARE)

    def matters(self, seen: MeasureInput, *, claimed: bool) -> bool:
        return claimed or any(run.logged(self.event) for run in seen.runs)

    def missing_value_sentence(self, of: Estimate) -> str:
        return f"not measured: this needs traffic with `{self.needs}`"


@register
class TenantsAffected(ClientShare):
    name, claim, label, heading = "tenants_affected_share", "tenants_affected", "affected tenants", "Tenants"
    part, place = "affected", 56

    def sentence(self, of: Estimate, seen: MeasureInput) -> str:
        return f"{self.text(of)} of the {self.mean(seen, 'active'):,.0f} active tenants miss their availability target"


@register
class TenantsDown(ClientShare):
    name, claim, label, heading = "tenants_down_share", "tenants_down", "unserved tenants", "Tenants down"
    part, place = "down", 57

    def sentence(self, of: Estimate, seen: MeasureInput) -> str:
        return f"{self.text(of)} get less than {100 * DOWN_BELOW:g} % of their requests answered in time"


@register
class Disconnected(ClientShare):
    name, claim, label, heading = "disconnected_share", "disconnected", "disconnected clients", "Disconnected"
    event, part, whole, needs, place = CONNECTED, "disconnected", "clients", "long_lived", 57
    _advice = "; to pass them through a proxy, set `long_lived.backend`"
    _flow_kinds: Collection[FlowKind] = frozenset({"class"})

    def of_run(self, run: Run, seen: MeasureInput) -> float:
        return seen.client_seconds(run).disconnected_share

    def _weight(self, run: Run, seen: MeasureInput) -> float:
        return seen.client_seconds(run).total_s

    def sentence(self, of: Estimate, seen: MeasureInput) -> str:
        clients, most, broken = (f"{self.mean(seen, key):,.0f}" for key in ("clients", "most_disconnected", "broken"))
        text = f"{self.text(of)} of {clients} clients on average, {most} at the peak; {broken} connections broke"
        classes = client_counts(seen.runs[0], self.event, seen.names)
        if classes and not self.mean(seen, "broken"):
            text += f". They end at {listed(sorted({counts['backend'] for counts in classes}))}"
            unnamed = {counts["backend"] for counts in classes if not counts.get("is_backend_named")}
            if any(downstream_services(seen.runs[0], name) != {name} for name in unnamed):  # it may be a proxy
                text += self._advice
        return text


@register
class IncompleteAnswers(ClientShare):
    """Of the `scatter` and `broadcast` steps after which a handler went on, the share that lacked a reply. For
    optional calls, the same share in the handler where it is highest."""

    name, claim, label, heading = "incomplete_share", "incomplete", "incomplete answers", "Incomplete"
    event, part, whole, place = GATHERED, "incomplete", "answers", 57

    def of_run(self, run: Run, seen: MeasureInput) -> float:
        if Unrecorded.OPTIONAL_REPLIES in run.unrecorded:
            return math.nan
        gathered = self.count(run, seen, self.part) / (self.count(run, seen, self.whole) or 1.0)
        return max([gathered, *incomplete_shares(run, seen.names, seen.span).values()])

    def _weight(self, run: Run, seen: MeasureInput) -> None:
        return None  # the highest share may be that of another handler in each run

    def matters(self, seen: MeasureInput, *, claimed: bool) -> bool:
        return super().matters(seen, claimed=claimed) or any(self.of_run(run, seen) > LEAST_SHARE for run in seen.runs)

    def sentence(self, of: Estimate, seen: MeasureInput) -> str:
        run = max(seen.runs, key=lambda run: self.of_run(run, seen))
        shares = incomplete_shares(run, seen.names, seen.span)
        for handler in (name for name, share in shares.items() if share == self.of_run(run, seen)):
            owner = handler.removesuffix(".main")
            return f"{self.text(of)} of the answers of {owner} lack the reply of an optional call"
        return f"{self.text(of)} of the gathered answers lack the reply of a shard or an instance"
