"""Resolve Go-style channels inside the instances of a service, and the workers that range over them."""

from collections.abc import Iterable, Sequence
from typing import Any

from sim.core.errors import InputProblem
from sim.core.words import listed
from sim.model import ChannelWorkerPool, Service
from sim.model.forms import MistakesError, StepScope, unknown
from sim.model.steps.send import channel_endpoint
from sim.model.steps.step import EndpointName
from sim.scenario.findings import Findings
from sim.scenario.sections.document import ScenarioForm
from sim.scenario.sections.services import ServiceForm


class ChannelResolver:
    """Resolves the channels of one service, while the steps that send into them are resolved."""

    def __init__(self, service: str, form: ServiceForm, scope: StepScope, findings: Findings) -> None:
        self.service, self.form, self.scope, self.findings = service, form, scope, findings
        self._steps: dict[str, tuple[Any, ...]] = {}
        self._sent: set[str] = set()

    def resolve_channel(self, channel: str) -> tuple[str, str, tuple[Any, ...]]:
        """Return (service, channel, steps of the channel's workers). In a cycle of channels, the steps are empty for a
        channel that is still being resolved."""
        if channel not in self.form.channels:
            advice = f"add channels: {{{channel}: {{buffer: 100}}}} to the service"
            raise MistakesError([InputProblem((), unknown("channel", channel, self.form.channels, advice))])
        self._sent.add(channel)
        over = [name for name, workers in self.form.workers.items() if channel in workers.range]
        return self.service, channel, self._worker_steps(over[0]) if over else ()

    def _worker_steps(self, name: str) -> tuple[Any, ...]:
        if name not in self._steps:
            self._steps[name] = ()
            self._steps[name] = self.scope.steps(self.form.workers[name].steps)
        return self._steps[name]

    def has_workers(self, channel: str) -> bool:
        return any(channel in workers.range for workers in self.form.workers.values())

    def workers(self, endpoints: Iterable[str]) -> tuple[ChannelWorkerPool, ...]:
        """Return all workers of the service. Call this after its endpoints are resolved."""
        found = tuple(
            ChannelWorkerPool(n, f.count, f.range, self._worker_steps(n), f.batch) for n, f in self.form.workers.items()
        )
        self._check_senders_and_workers(set(endpoints))
        return found

    def _check_senders_and_workers(self, endpoints: set[str]) -> None:
        """Check that each channel has senders and exactly one group of workers."""
        add, over = self.findings.add, dict[str, str]()
        for name, workers in self.form.workers.items():
            if name in endpoints:
                add(self.form, ("workers", name), f"got {name}, which is an endpoint too; rename the workers")
            for channel in workers.range:
                if channel not in self.form.channels:
                    text = unknown("channel", channel, self.form.channels, f"add channels: {{{channel}: {{}}}}")
                    add(self.form, ("workers", name, "range"), text)
                elif channel in over:
                    text = f"got {channel}, which the workers {over[channel]} already read; must be a separate channel"
                    add(self.form, ("workers", name, "range"), f"{text}; or give {over[channel]} a higher count")
                over.setdefault(channel, name)
        senders = [("services", self.service, part) for part in ("steps", "endpoints", "workers")]
        for channel in self.form.channels:
            place = ("channels", channel)
            if channel not in over and channel not in self._sent:
                self.findings.record_setting_effect(
                    self.form, place, False, "the channel has no senders or receivers; remove it"
                )
            elif channel not in over:
                text = f"no worker receives from {channel}, so items sent to it wait forever"
                advice = f"add workers: {{{channel}_workers: {{range: {channel}, steps: [...]}}}}"
                add(self.form, place, f"{text}; {advice}", senders[-1])
            elif channel not in self._sent:
                text = f"no step sends into {channel}; add the step {{send: {channel}}}, or remove it"
                self.findings.record_setting_effect(self.form, place, False, text)


def channel_programs(services: Iterable[Service]) -> dict[EndpointName, Sequence[Any]]:
    """Return the steps that process the items of each channel, keyed as if the channels were endpoints."""
    return {channel_endpoint(s.name, channel): w.steps for s in services for w in s.workers for channel in w.channels}


def report_deadlock(form: ScenarioForm, cycle: Sequence[EndpointName], findings: Findings) -> None:
    """Report a cycle of channels that wait for each other."""
    service = cycle[0][0]
    names = [name.removeprefix("channel ") for _, name in cycle]
    chain = " → ".join([*names, names[0]])
    text = (
        f"these channels can only deadlock: {chain}; the workers of {listed(names)} always forward items, "
        "no work ever ends, "
        "and once the buffers are full all wait for each other; remove one of these sends, or put it into a select "
        "with else:"
    )
    findings.add(form, ("services", service, "channels", names[0]), text)
