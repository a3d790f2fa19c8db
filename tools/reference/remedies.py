"""Generate the list of the remedies that `Fix` chooses from, and of the settings that they move."""

import math
from collections import defaultdict
from collections.abc import Iterator, Mapping
from typing import get_args

from sim.core.parameters import Parameter, Settings
from sim.core.tuning import SettingKind, Tuning
from sim.core.units import ascii_duration
from sim.model import HealthCheck, Tcp, Threads
from sim.model.balancing import POLICIES
from sim.model.filters import FILTERS
from sim.model.limits import LIMITS
from sim.model.machines import ContainerProbe, ReadinessProbe
from sim.model.steps.batch import Batching
from sim.search.causes.catalogue import Remedy, catalogue
from sim.search.causes.settings import COUNTED_KINDS
from sim.systems.registries import REGISTRIES
from sim.systems.stores import STORES
from tools.reference.markdown import page, table

INTRODUCTION = """\
# Remedies

Suppose that an instance pauses for 40 s, so its lease of 30 s expires and clients stop calling it. The remedy
*longer lease* applies to this problem, so [`Fix`](../guide/why.md#fixes) tries `lease: 80s`. It also names the
drawback: a real crash is detected later.

The table lists all remedies, with the preferred ones first. Semicolons separate the different changes that a remedy
can make. A *last resort* is offered only if no other remedy removes most of the harm.

Where a source is given, it documents the technique, its defaults and its allowed values. All other values are dsim's
own choice, and are not optimized; use [`dsim advise`](../guide/decisions.md) to find the best value.
"""
KINDS = """\
## Kinds of setting

Many settings serve the same purpose under different names. For example, Kafka's `session_timeout` and SQS's
`visibility_timeout` are both of the kind *lease*. A remedy for a kind of setting applies to every key of that kind.

The first table gives the remedies for each kind. The second table lists the keys, and the range of values that a fix
may give each key. A range without a source is dsim's own choice. Two more limits apply:

- A fix keeps the `lease` of a `lock` or of `leader_elected` at 5 s or more, and at 10 s or more in Consul.
- With Kafka's `group.protocol: consumer`, a fix keeps the session timeout between 45 and 60 s, and the heartbeat
  interval between 5 and 15 s.
"""
RESORTS = {"": "", "always": " (last resort)", "after a fault": " (last resort after a fault)"}
BLOCKS: dict[str, type[Settings]] = {
    "health": HealthCheck,
    "transport.tcp": Tcp,
    "concurrency.threads": Threads,
    "liveness_probe": ContainerProbe,
    "readiness_probe": ReadinessProbe,
    "batch": Batching,
}


def tuned_keys() -> Iterator[tuple[str, str, Tuning]]:
    """Yield the block, the name and the declaration of each registered key that has a kind."""
    families = {"registry": REGISTRIES, "stores": STORES, "balance": POLICIES, "limit of a service": LIMITS, **FILTERS}
    blocks = {f"{family}: {name}": kind for family, kinds in families.items() for name, kind in kinds.items()}
    blocks |= {f"consume: {name}": kind.consuming for name, kind in STORES.items() if hasattr(kind, "consuming")}
    for name, kind in (blocks | BLOCKS).items():
        yield from _tuned(name.partition("@")[0], kind.parameters)


def _tuned(block: str, parameters: Mapping[str, Parameter]) -> Iterator[tuple[str, str, Tuning]]:
    for key, rule in parameters.items():
        if rule.tuning:
            least, most = max(rule.tuning.least, rule.at_least or 0.0), min(rule.tuning.most, rule.at_most or math.inf)
            yield block, key, rule.tuning.within(least, most, rule.tuning.source)
        elif rule.of:
            yield from _tuned(f"{block}.{key}", rule.of.parameters)


def _range_text(tuning: Tuning) -> str:
    least, most = (
        f"{end:,.0f}" if tuning.kind in COUNTED_KINDS or math.isinf(end) else ascii_duration(end)
        for end in (tuning.least, tuning.most)
    )
    if math.isfinite(tuning.most):
        return f"{least} to {most}"
    return f"at least {least}" if tuning.least else "any"


def _key_rows() -> list[tuple[str, str, str, str]]:
    """Return one row for all keys that have the same kind, range and source."""
    groups: dict[tuple[str, str, str], set[str]] = defaultdict(set)
    for block, key, tuning in tuned_keys():
        groups[tuning.kind, _range_text(tuning), tuning.source].add(f"{block} `{key}`")
    return [(kind, span, "; ".join(sorted(keys)), source) for (kind, span, source), keys in sorted(groups.items())]


def _costs_text(remedy: Remedy) -> str:
    others = (f"With {one.change}: {one.gives_up}" for one in remedy.exceptions if one.gives_up)
    return ". ".join([remedy.gives_up, *others])


def remedies_page() -> str:
    rows = [
        (one.name + RESORTS[one.last_resort], one.answers, one.values, _costs_text(one), one.source)
        for one in catalogue().values()
    ]
    remedies = {kind: [one.name for one in catalogue().values() if kind in one.kinds] for kind in get_args(SettingKind)}

    return page(
        [
            INTRODUCTION,
            table(("remedy", "applies when", "changes that dsim tries", "what you give up", "source"), rows),
            KINDS,
            table(("kind", "remedies"), [(kind, ", ".join(names)) for kind, names in remedies.items()]),
            table(("kind", "range", "keys, each after its block of the scenario", "source"), _key_rows()),
        ]
    )
