"""The resources of the built-in mechanisms. They have measurements and changes to try, but describe no cause."""

from dataclasses import dataclass, field

from sim.accounting.account import Account
from sim.accounting.holders import holding, slots_of
from sim.accounting.resource import Resource
from sim.experiment.selection.holders import Holdings

HOT_KEY_SHARE = 0.01


@dataclass(frozen=True)
class MeasuredResource(Resource):
    """A resource whose text is optional."""

    text: str = field(default="", kw_only=True)
    """Who held it during the harm, from `holding_of` or `workers_holding`."""


def holding_of(account: Account, kind: str, owner: str, unit: str) -> tuple[str, str]:
    """Return the values of `holder` and `text` for the busiest resource of a kind that has this owner."""
    uses = account.uses(kind, owner)
    return _holder_and_text(account, account.holdings(uses[0].family) if uses else None, owner, unit)


def workers_holding(account: Account, service: str, unit: str = "workers") -> tuple[str, str]:
    """Return the values of `holder` and `text` for the workers of a service."""
    return _holder_and_text(account, slots_of(account, service), service, unit)


def _holder_and_text(account: Account, use: Holdings | None, place: str, unit: str) -> tuple[str, str]:
    holder, clause = holding(account, use, unit, f"the holders of the {unit}")
    return holder, f"at {place}, {clause.removeprefix('; ')}" if clause else ""


def has_hot_key(account: Account) -> bool:
    return any(source.hottest_key_share >= HOT_KEY_SHARE for source in account.outline.sources)
