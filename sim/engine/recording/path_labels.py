"""Turn the kernel's labels into places, activities and reasons."""

from functools import cached_property
from typing import TYPE_CHECKING, NamedTuple

from sim.core.names import FlowName
from sim.engine.observed.failure_origins import BARRED
from sim.engine.observed.path_totals import ENDINGS
from sim.engine.recording.failure_reasons import SERVER_OUTCOMES, FailureReasons
from sim.kernel.paths.tables import ENDING_SHIFT, KIND_MASK, SERVICE_MASK, SERVICE_SHIFT, SUBJECT_SHIFT
from sim.kernel.state import path_codes as kinds
from sim.kernel.state.codes import CAUSES
from sim.model.messaging import MOST_PREFETCH, Consume
from sim.model.reasons import OUTCOME_PHRASES, Reason, Reasons
from sim.model.reporting import waits
from sim.model.reporting.waits import Wait
from sim.model.steps.step import calls_in

if TYPE_CHECKING:
    from sim.engine.cluster import Cluster

SLOW_START = "slow start"
"""The detail of a wait in the network while the window of a new or idle connection grows."""
WAITS = {
    kinds.COMPUTING: Wait(waits.COMPUTING),
    kinds.CORE: Wait(waits.CORE),
    kinds.DISK: Wait(waits.IO, "disk"),
    kinds.DISK_QUEUE: Wait(waits.DISK),
    kinds.PAUSED: Wait(waits.PAUSED),
    kinds.WORKER: Wait(waits.WORKER),
    kinds.ADMISSION: Wait(waits.LIMIT),
    kinds.BATCH: Wait(waits.BATCH),
    kinds.BACKGROUND: Wait(waits.BACKGROUND),
    kinds.COMMIT: Wait(waits.COMMIT),
    kinds.WINDOW: Wait(waits.BATCH, "window"),
    kinds.NETWORK: Wait(waits.NETWORK),
    kinds.BANDWIDTH: Wait(waits.NETWORK, "bandwidth"),
    kinds.SLOW_START: Wait(waits.NETWORK, SLOW_START),
    kinds.CALL_BANDWIDTH: Wait(waits.NETWORK, "the call's own bandwidth"),
    kinds.RECEIVE_WINDOW: Wait(waits.NETWORK, "receive window"),
    kinds.CONGESTION_WINDOW: Wait(waits.NETWORK, "congestion window after loss"),
    kinds.RETRANSMISSION: Wait(waits.NETWORK, "retransmission"),
    kinds.NO_RESPONSE: Wait(waits.NO_RESPONSE),
    kinds.CONNECTION: Wait(waits.CONNECTION),
    kinds.DNS_LOOKUP: Wait(waits.CONNECTION, "DNS lookup"),
    kinds.LOST_HANDSHAKE: Wait(waits.CONNECTION, "unanswered handshake"),
    kinds.ACCEPT_QUEUE: Wait(waits.CONNECTION, "in the accept queue"),
    kinds.FULL_ACCEPT_QUEUE: Wait(waits.CONNECTION, "dropped by the full accept queue"),
    kinds.BACKOFF: Wait(waits.BACKOFF),
    kinds.CLIENT_LIMIT: Wait(waits.LIMIT),
    kinds.COLD_START: Wait(waits.COLD_START),
    kinds.COALESCED: Wait(waits.SHARED_RESULT),
    kinds.RESHARDING: Wait(waits.STORE, "resharding"),
    kinds.QUEUE: Wait(waits.QUEUE),
    kinds.RETRY_DELAY: Wait(waits.BACKOFF),
}
WITH_CALLER = (
    *range(kinds.NETWORK, kinds.RETRANSMISSION + 1),
    *range(kinds.CONNECTION, kinds.LOST_HANDSHAKE + 1),
    kinds.CLIENT_LIMIT,
)
"""These waits belong to a pair of services. Their place is the one that is called."""
INTERRUPTIONS = {
    "timeout": "timed out",
    "unfinished": "unfinished at the end",
    "killed": "killed",
    "cancelled": "cancelled",
}
"""The endings that have no reason of their own. Their row says what the request was doing."""
SHORT_FORMS = {waits.OTHER: "", waits.NO_RESPONSE: "no response"}


class Label(NamedTuple):
    kind: int
    ending: str
    service: str
    subject: int


class Labels:
    def __init__(self, cluster: Cluster, reasons: FailureReasons) -> None:
        self._tables, self._notes, self._reasons = cluster.env.tables, cluster._failure_notes, reasons
        self._services, self._named = ["", *self._tables.services], list(cluster._named_waits.numbers)
        self._endings = *ENDINGS, *CAUSES

    @cached_property
    def _unlimited_consumers(self) -> set[str]:
        """The services that only consume, with the default prefetch. A backlog then waits at the first instances that
        take it, even if others are idle."""
        model = self._tables.model
        brokers = {one.broker for service in model.services for one in service.consumes}
        callers = (service for service in model.services if service.name not in brokers)
        called = {call.service for service in callers for call in calls_in(service.steps)}
        called |= {target.service for source in model.sources for target in source.targets}
        return {
            service.name
            for service in model.services
            if service.name not in called
            and any(isinstance(one.how, Consume) and one.how.prefetch == MOST_PREFETCH for one in service.consumes)
        }

    def read(self, packed: int) -> Wait:
        """Return the meaning of a label. That of a failure has its reason in place of the activity."""
        ending = self._endings[packed >> ENDING_SHIFT & KIND_MASK]
        service = self._services[packed >> SERVICE_SHIFT & SERVICE_MASK]
        label = Label(packed & KIND_MASK, ending, service, packed >> SUBJECT_SHIFT)
        return self._wait(label) if ending == "ok" else self._failure(label)

    def _wait(self, label: Label) -> Wait:
        if label.kind == kinds.STEP:
            step = self._tables.program_steps.get(label.subject)
            wait = step._waits_for() if step else waits.UNNAMED
        elif label.kind == kinds.NAMED and isinstance(named := self._named[label.subject], Wait):
            wait = named
        elif label.kind in WITH_CALLER:
            activity, detail, _ = WAITS[label.kind]
            caller = f"from {self._tables.edges[label.subject].caller.client}"
            wait = Wait(activity, f"{detail}, {caller}" if detail else caller)
        elif label.kind in (kinds.QUEUE, kinds.RETRY_DELAY) and (name := self._tables.edges[label.subject].flow):
            flow = FlowName.parse(name)
            consumers = ", ".join(dict.fromkeys(handler.service for handler in flow.handlers))
            wait = Wait(WAITS[label.kind].activity, flow.origin, consumers)
        elif label.kind == kinds.WORKER and label.service in self._notes.queue_reasons:
            wait = Wait(waits.CONNECTION)  # the workers of a database stand for its connections
        elif label.kind == kinds.WORKER and label.service in self._unlimited_consumers:
            wait = Wait(waits.WORKER, f"prefetch of {MOST_PREFETCH:,}")
        else:
            wait = WAITS[label.kind]
        return wait if wait.place else Wait(wait.activity, wait.detail, label.service)

    def _failure(self, label: Label) -> Wait:
        if reasons := self._recorded_reasons(label):
            how = "refused after" if label.ending == "refused" else "cut off when"
            phrases = (reason.phrase(label.service, how).removeprefix("were ") for reason in reasons)
            return Wait(" or ".join(phrases), "", label.service)
        if label.kind in (kinds.FAILED_ATTEMPT, kinds.UNSENT_ATTEMPT):
            is_barred = (label.kind, label.ending) == (kinds.UNSENT_ATTEMPT, "shed")
            phrase = OUTCOME_PHRASES.get(BARRED if is_barred else label.ending, f"{label.ending} at {{}}")
            return Wait(phrase.format(label.service), "", label.service)
        wait = self._wait(label)
        doing = SHORT_FORMS.get(wait.activity, ": ".join(filter(None, (wait.activity, wait.detail))))
        return Wait(INTERRUPTIONS.get(label.ending, "failed"), doing, wait.place)

    def _recorded_reasons(self, label: Label) -> Reasons:
        if label.kind == kinds.NAMED and isinstance(named := self._named[label.subject], Reason):
            return (self._notes.with_texts(named),)
        if (label.kind, label.ending) == (kinds.STEP, "error"):
            step = self._tables.program_steps.get(label.subject)
            return step._own_reasons() if step else ()
        if label.kind == kinds.COALESCED and label.ending not in INTERRUPTIONS:
            return (Reason("merged"),)
        if (label.kind, label.ending) == (kinds.UNSENT_ATTEMPT, "shed"):
            return self._reasons.possible(label.subject, BARRED)
        if (label.kind, label.ending) == (kinds.UNSENT_ATTEMPT, "unavailable"):
            return self._reasons.possible(label.subject, label.ending)
        if label.kind == kinds.FAILED_ATTEMPT and label.ending in ("error", "shed"):
            return self._reasons.possible(label.subject, label.ending)
        if label.kind == kinds.FAILED_ATTEMPT and label.ending in SERVER_OUTCOMES:
            return self._reasons.process_endings(self._tables.services[label.service], label.ending)
        return ()
