"""Resolve the steps that run the code of a `process`, and the calls that this code may make."""

from collections.abc import Mapping, Sequence
from typing import Any

from sim.model import CallPolicy
from sim.model.forms import CallPolicyForm, MistakeError, StepForm, unknown
from sim.model.steps.call import Call
from sim.model.steps.effects.effect import Effect, Undo
from sim.model.steps.held_connection import session_policy
from sim.model.steps.process import BACKGROUND, OWN_ENDPOINT, PROCESSES, RunProcess, StatementCall
from sim.model.steps.step import EndpointName, walk_steps
from sim.model.steps.transaction import TRANSACTION_ENDPOINT
from sim.scenario.calls.calls import shared_caches
from sim.scenario.sections.processors import TICK_S

MOST_CALLS = 5000
"""Above so many possible calls of all processes, the endpoints of a service share those that it has not declared."""


class ProcessResolver:
    """Resolves the code of one service. `scope` is its `CallerScope`."""

    def __init__(self, scope: Any) -> None:
        self._scope, self._form, self._callees, self._endpoint = scope, scope.caller, scope.callees, ""

    def handler(self, endpoint: str, forms: Sequence[StepForm]) -> tuple[Any, ...]:
        """Return the steps of an endpoint. The coroutine of its name follows them, unless they run one themselves."""
        self._endpoint = endpoint
        steps: tuple[Any, ...] = self._scope.steps(forms)
        self._endpoint = ""
        if self._form.process is None or any(isinstance(step, RunProcess) for step in walk_steps(steps)):
            return steps
        has_code = endpoint in (*PROCESSES[self._form.process.name].endpoints, BACKGROUND)
        return (*steps, self._step(endpoint)) if has_code else steps

    def coroutine(self, name: str) -> RunProcess:
        """Resolve a `coroutine` step. Raises: MistakeError."""
        if self._form.process is None:
            raise MistakeError(f"got {name}, but this service has no `process`; add one, or remove the step")
        name = self._endpoint or name if name == OWN_ENDPOINT else name
        if name not in (known := PROCESSES[self._form.process.name].endpoints):
            raise MistakeError(unknown("coroutine", name, known, f"define async def {name}(self)"))
        return self._step(name)

    def _step(self, coroutine: str) -> RunProcess:
        scope, form = self._scope, self._form
        names = [scope.name, *(reference.partition(".")[0] for reference in form.calls)]
        names += [copy for name in names for copy in self._callees.copies.get(name, {}).values()]
        declared = (*names, *(shard for name in names for shard in scope.shards_of(name)))
        calls = (self._call(callee, callee[0] in declared) for callee in self._possible_callees(coroutine, declared))
        share = 1.0 if form.cpu_share is None else form.cpu_share
        return RunProcess(
            "",
            _with_statement_calls(tuple(filter(None, calls)), self._callees.stores),
            process=form.process,
            endpoint=coroutine,
            cpu_scale=form.cpu_scale * share * scope.contention,
            wait_scale=form.cpu_scale * (1.0 - share + share * scope.cpu_wait),
            message_cpu_s=form.message_cpu,
            tick_s=0.0 if form.scheduler else TICK_S,
            declared=declared,
            effects=tuple(step for name in self._callees.effect_names for step in (Effect(name), Undo(name, False))),
        )

    def _possible_callees(self, coroutine: str, declared: Sequence[str]) -> list[EndpointName]:
        callees = self._callees
        found = [(name, one) for name in callees.running for one in callees.endpoints(name)]
        found = [callee for callee in found if callees.takes_calls(*callee) and not self._needs_declaration(callee)]
        callers = sum(len(callees.endpoints(name)) + 1 for name in callees.processes)
        if coroutine == BACKGROUND or callers * len(found) <= MOST_CALLS:
            return found
        return [callee for callee in found if callee[0] in (*declared, *self._scope.connected_stores)]

    def _needs_declaration(self, callee: EndpointName) -> bool:
        store, endpoint = self._callees.stores.get(callee[0]), callee[1]
        is_declared = any(f"{name}.{endpoint}" in self._form.calls for name in self._callees.names_of(callee[0]))
        return store is not None and endpoint in store._declared_only and not is_declared

    def _call(self, callee: EndpointName, is_declared: bool) -> Call | None:
        policy = self._scope.policy(*callee, CallPolicyForm())
        if not (shared_caches(policy) or (callee[0] in self._callees.processes and policy.filters.get("cache"))):
            return Call(*callee, policy)
        if is_declared:
            advice = "write cache: none there, and cache in the process"
            text = f"calls {callee[0]} with a cache, which keeps no data; {advice}"
            self._scope.findings.add(self._form, ("process",), text)
        return None


def _with_statement_calls(calls: Sequence[Call], stores: Mapping[str, Any]) -> tuple[Call, ...]:
    """Add the calls of the code's own transactions, which stay on one connection and are never retried."""
    added = []
    for call in calls:
        store, policy = stores.get(call.service), call.policy
        if not (store and store.has_transactions and store._holds_data):
            continue
        if call.endpoint in ("read", "write"):
            own = CallPolicy(
                policy.balance,
                policy.timeout_s,
                deadline_s=policy.deadline_s,
                in_transaction=True,
                read_timeout_s=policy.read_timeout_s,
                total_timeout_s=policy.total_timeout_s,
            )
            added.append(StatementCall(*call.callee, own))
        if call.endpoint == "write":
            added.append(StatementCall(call.service, TRANSACTION_ENDPOINT, session_policy(policy)))
    return *calls, *added
