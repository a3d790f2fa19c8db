"""Find where the policy keys of a call are written, in the blocks that `CallPolicyResolver` has merged for it."""

from collections.abc import Iterator, Mapping, Sequence

from sim.core.errors import Location
from sim.model import CallPolicy
from sim.model.forms import CallPolicyForm
from sim.model.forms.base import fields_by_key
from sim.model.forms.policy import RETRY, is_name_with_settings
from sim.model.steps.step import EndpointName
from sim.model.steps.transaction import TRANSACTION_ENDPOINT
from sim.scenario.sections.call_layers import DEFAULTS_KEY, LayeredCall, PolicyBlock
from sim.scenario.sections.document import ScenarioForm
from sim.scenario.variants.shards import group_of


class WrittenPolicies:
    """The call policies of a resolved variant, in the syntax of a scenario file."""

    def __init__(self, form: ScenarioForm) -> None:
        self._form = form
        self._calls: dict[Location, list[LayeredCall]] = {}
        for call in form._layered_calls:
            self._calls.setdefault(call.caller, []).append(call)

    def calls(self, caller: Location, callee: EndpointName, policy: CallPolicy) -> list[LayeredCall]:
        """Return the resolved calls of a service or a traffic class to an endpoint. If they have different policies,
        only those with `policy` are returned."""
        own = self._calls.get(caller, [])
        if caller[0] == "traffic":
            return own[:1]  # a traffic class has one policy, whatever it calls
        if callee[1] == TRANSACTION_ENDPOINT and callee[0] not in self._form.services:
            callee = callee[0], "write"  # a transaction has the pool and the limit of writes
        calls = [call for call in own if call.callee == callee]
        return [call for call in calls if call.policy == policy] or calls

    def value(self, call: LayeredCall, name: str) -> object:
        """Return the value that a policy key has for a call, or None if it has its default."""
        return self._merged_value(call, call.blocks, name)

    def defining_keys(self, call: LayeredCall, name: str) -> list[str]:
        """Return the dotted keys that decide a policy key of a call: none for a profile or the default, and several
        if equal steps have it."""
        block = call.deciding_block(name)
        return [f"{key}.{name}" for key in self._keys_of_block(call, block)] if block else []

    def keys_to_change(self, call: LayeredCall, name: str) -> list[str]:
        """Return the dotted keys that change a policy key of a call, but not of the calls to other services."""
        block = call.deciding_block(name)
        own = self.defining_keys(call, name) if block and not block.is_wide else []
        return own or [next(f"{block.key}.{name}" for block in call.blocks if not block.is_wide)]

    def inherited(self, block_key: str, name: str) -> list[object] | None:
        """Return the distinct values of a policy key for the calls on which it would act if it were set in a block.
        None stands for the default. The result is None if no call has this block."""
        if name not in fields_by_key(CallPolicyForm):
            return None
        acting, overridden = list[object](), list[object]()
        for call, position in self._calls_with_block(block_key):
            is_overridden = any(block.has(name) for block in call.blocks[position + 1 :])
            values = overridden if is_overridden else acting
            if (value := self._merged_value(call, call.blocks[: position + 1], name)) not in values:
                values.append(value)
        return acting or overridden or None

    def _calls_with_block(self, block_key: str) -> Iterator[tuple[LayeredCall, int]]:
        """Yield the calls to which a block applies, each with the position of that block."""
        for (section, name), calls in self._calls.items():
            own, whole = f"{section}.{name}", f"{section}.{group_of(self._form.given, str(name))}"
            key = own + block_key.removeprefix(whole) if block_key.startswith(f"{whole}.") else block_key  # of a shard
            for call in calls if key == DEFAULTS_KEY or f"{key}.".startswith(f"{own}.") else ():
                for position, block in enumerate(call.blocks):
                    if key == block.key or (not block.key and key in self._keys_of_block(call, block)):
                        yield call, position

    def _keys_of_block(self, call: LayeredCall, block: PolicyBlock) -> list[str]:
        """Return where a block is written. Variants share their parsed steps, so a step is found by its content."""
        if block.key or block.is_wide or block.form is None or not block.form.given:
            return [block.key] if block.key else []
        section, name = map(str, call.caller)
        return list(_keys_of(block.form.given, self._form.given[section][name], f"{section}.{name}"))

    def _merged_value(self, call: LayeredCall, blocks: Sequence[PolicyBlock], name: str) -> object:
        value = self._form.given.get("network", {}).get(name) if name == "transport" else None
        for form in (block.form for block in blocks if block.form and block.has(name)):
            if any(ignored.layer is form and ignored.key == name for ignored in call.ignored):
                value = None
            else:
                value = _merged_retry(value, form.given[name]) if name == "retry" else form.given[name]
        return value


def _keys_of(wanted: Mapping[str, object], part: object, key: str) -> Iterator[str]:
    """Yield the dotted keys at which a mapping stands in a part of a scenario."""
    if part == wanted:
        yield key
    elif isinstance(part, Mapping | list):
        for name, child in part.items() if isinstance(part, Mapping) else enumerate(part):
            yield from _keys_of(wanted, child, f"{key}.{name}")


def _merged_retry(wider: object, narrower: object) -> object:
    """Write two retry policies as one. The keys of the narrower one add to the wider one, but a preset replaces it."""
    if not isinstance(narrower, Mapping) or is_name_with_settings(narrower, RETRY):
        return narrower
    if isinstance(wider, str) and wider != "none":
        return {wider: dict(narrower)}
    if not isinstance(wider, Mapping):
        return narrower
    if is_name_with_settings(wider, RETRY):
        return {preset: _merged_retry(keys, narrower) for preset, keys in wider.items()}
    backoffs = wider.get("backoff"), narrower.get("backoff")
    if isinstance(backoffs[0], Mapping) and isinstance(backoffs[1], Mapping):
        return {**wider, **narrower, "backoff": {**backoffs[0], **backoffs[1]}}
    return {**wider, **narrower}
