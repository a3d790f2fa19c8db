"""Each kind of hedging for random scenarios."""

from collections.abc import Callable
from dataclasses import replace

from sim.model import CallPolicy, Model, PluginChoice
from tests.validation.reference.hedges import with_hedges, with_policies


def changed_to(kind: str, *keys: str) -> Callable[[CallPolicy], CallPolicy]:
    """Makes gRPC's hedges another kind's, which has these keys."""

    def change(policy: CallPolicy) -> CallPolicy:
        if "hedge" not in policy.filters:
            return policy
        params = policy.filters["hedge"][0].params
        return replace(policy, filters={"hedge": (PluginChoice(kind, {key: params[key] for key in keys}),)})

    return change


KINDS = (
    changed_to("hedge", "after", "attempts", "on"),
    changed_to("envoy", "after", "attempts", "on"),
    changed_to("tied", "after"),
)


def with_any_hedges(model: Model, number: int) -> Model:
    """The model with hedges in place of retries; the number, from 1, says whose."""
    return with_policies(with_hedges(model), KINDS[number - 1])
