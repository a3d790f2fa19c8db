"""Resolve the step `cached`."""

from collections.abc import Sequence
from dataclasses import replace

from sim.core.errors import InputProblem
from sim.core.units import format_size
from sim.core.words import listed
from sim.model import Fault, Service, Source
from sim.model.forms import MistakeError, MistakesError, StepScope, inside
from sim.model.steps.cached_block import CachedBlock, CachedSettingsForm
from sim.model.steps.call import Call
from sim.model.steps.effects.reach import handlers_of, steps_with_keys
from sim.model.steps.step import Step
from sim.scenario.calls.endpoints import EndpointDirectory
from sim.scenario.findings import Findings
from sim.systems.stores import CacheStore, usual


class CachedBlockResolver:
    """The cached blocks of one version of a service. `caches` names the cache stores."""

    def __init__(self, service: str, scope: StepScope, callees: EndpointDirectory, caches: Sequence[str]) -> None:
        self._service, self._scope, self._callees, self._caches = service, scope, callees, caches
        self._numbers: dict[int, int] = {}
        """The number of each block by the `id` of its form, which is resolved once for each shard."""

    def resolve(self, form: CachedSettingsForm) -> Step:
        """Return the block, on the shard of its key. Raises: MistakesError."""
        if form.store not in self._caches:
            known = f"must be {listed(self._caches, 'or')}" if self._caches else "there is none"
            advice = f"write e.g. stores: {{{form.store}: {usual(CacheStore).example}}}"
            problem = InputProblem(("cached", "in"), f"got {form.store}, which is not a cache store; {known}; {advice}")
            raise MistakesError([problem] if self._callees.findings.can_judge(("stores", form.store)) else [])
        number = self._numbers.setdefault(id(form), len(self._numbers) + 1)
        table = form.table or f"block {number} of {self._service}"
        block: Step = self._scope.on_shard(form.store, lambda store: self._block(form, store, table))
        return block

    def _block(self, form: CachedSettingsForm, store: str, table: str) -> CachedBlock:
        settings = self._callees.stores[store]
        if isinstance(settings, CacheStore) and form.size > (largest := settings.largest())[0]:
            with inside("cached", "size"):
                text = f"got {format_size(form.size)}; must be below {format_size(largest[0])}"
                raise MistakeError(f"{text}; raise the {largest[1]} of {form.store}")
        ask, keep = (
            Call(
                store,
                command,
                replace(self._scope.direct_policy(store, command), table=table),
                optional=True,
                _is_internal=True,
            )
            for command in ("get", "set")
        )
        block = CachedBlock(ask, self._scope.steps(form.steps), keep, form.ttl, form.hits, form.size, form.refills_in)
        self._callees.cached_blocks.append((form, block))
        return block


def check_refills(callees: EndpointDirectory, faults: Sequence[Fault], findings: Findings) -> None:
    """Note each block with `refills_in` if no fault stops a process."""
    for form, block in callees.cached_blocks:
        if block.hits is not None and block.refill_s is not None:
            text = f"no fault restarts {form.store}; write e.g. restart: {block.ask.service}-1 in failures"
            findings.record_visible_effect(form, ("refills_in",), any(fault.kills for fault in faults), text)


def check_cached_blocks(
    callees: EndpointDirectory, services: Sequence[Service], sources: Sequence[Source], findings: Findings
) -> None:
    """Note each block whose hits follow from keys, if no request with a key reaches it."""
    if not callees.cached_blocks or len(findings) or findings.removed:
        return
    handlers = handlers_of(services)
    keyed = {id(one.step) for source in sources if source.has_keys for one in steps_with_keys(source, handlers)}
    text = "every request has a unique key; write e.g. key: zipf(10000) in traffic, or here hits: 85%"
    reused = {form.store for form, block in callees.cached_blocks if id(block) in keyed}
    for form, block in callees.cached_blocks:
        # A block that never hits still evicts the entries of the others in its store.
        if block.hits is None:
            findings.record_setting_effect(form, ("in",), form.store in reused, text)
