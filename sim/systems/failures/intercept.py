"""`intercept`: one message or reply of a `sim.Process` is held, dropped or repeated."""

from dataclasses import dataclass, replace
from typing import Any

from sim.core.parameters import choice_setting, required_setting, setting
from sim.model import Fault, Undo
from sim.model.forms import MistakeError, inside, unknown
from sim.model.steps.process import BACKGROUND
from sim.systems.failures.form import ResolvedFault, fault
from sim.systems.failures.messages import MessageFaultForm, runs_process, yields_name
from sim.systems.failures.system import FaultTargetIndex

PARTICIPLES = {"hold": "held", "drop": "dropped", "repeat": "repeated"}


class OneMessageForm(MessageFaultForm):
    def strikes(self, cause: str, system: FaultTargetIndex) -> list[ResolvedFault]:
        [found] = super().strikes(cause, system)
        made = found.fault
        assert isinstance(made, Intercept)
        if not found.idle:
            made.check_names(system)
        return [found._replace(fault=replace(made, target=f"from {made.sender} to {made.receiver}"))]


@fault("intercept", OneMessageForm)
@dataclass(frozen=True, slots=True)
class Intercept(Fault):
    """Catches the next such message as its receiver takes it, or a reply as it leaves.

    When the fault ends, a held message is delivered, a repeated one is delivered
    again, and a call that still waits for a dropped one fails."""

    endpoint: str = required_setting("text", "the endpoint, or a store's command", key="intercept", example="vote")
    sender: str = required_setting("text", "the instance or store that sends it", key="from", example="api-1")
    receiver: str = required_setting("text", "the instance or store that it goes to", key="to", example="api-2")
    fate: str = choice_setting("what happens to it", *PARTICIPLES)
    is_reply: bool = setting("flag", "whether it is the reply to such a call", False, key="reply")
    skip: int = setting("integer", "how many such messages pass first", 0, at_least=0, example="1")
    _rare_keys = "reply", "skip"

    @property
    def subject(self) -> str:
        return f"{'the reply to' if self.is_reply else 'the message'} {self.endpoint} {self.target}"

    @property
    def condition(self) -> str:
        return PARTICIPLES[self.fate]

    def check_names(self, system: FaultTargetIndex) -> None:
        """Raises: MistakesError."""
        services = {
            one.name: part for part in system.services.values() if runs_process(part) for one in part.all_instances
        }
        ends = [("from", self.sender), ("to", self.receiver)]
        (caller_key, caller), (callee_key, callee) = reversed(ends) if self.is_reply else ends
        with inside(caller_key):
            if caller not in services:
                raise MistakeError(unknown("instance with a process", caller, services))
        stores = {name for name, part in system.services.items() if part.broker or name in system.clusters}
        with inside(callee_key):
            if callee not in services and system.service_of.get(callee, callee) not in stores:
                raise MistakeError(unknown("store or instance with a process", callee, [*services, *sorted(stores)]))
        with inside("fate"):
            if self.fate == "repeat" and (self.is_reply or callee not in services):
                raise MistakeError("got repeat; a reply or a store's command must have hold or drop")
        if callee in services:
            endpoints = [one.name for one in services[callee].endpoints if one.name != BACKGROUND]
            with inside("intercept"):
                if self.endpoint not in endpoints:
                    raise MistakeError(unknown("endpoint", self.endpoint, endpoints))

    def start(self, cluster: Any) -> Undo:
        from sim.engine.processes.interception import Envelope, Interception, Interceptor  # scenarios need no engine

        if not (runtime := cluster.components.get("processes")):
            return lambda: None
        network, envelope = runtime.network, Envelope(self.sender, self.receiver, self.endpoint, self.is_reply)
        interceptor = network.interceptor = network.interceptor or Interceptor(runtime.scheduler.run)
        interceptor.begin(interception := Interception(envelope, self.fate, self.skip))

        def end() -> None:
            if interception.on_end is None:
                network.reports.warn(f"the fault {self.name} caught no message", "Check its names and times")
            interceptor.end(interception)

        return end


yields_name("intercept")
