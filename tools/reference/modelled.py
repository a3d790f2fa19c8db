"""Generate the list of modelled features, and the list of their tests, from the package's `modelled.toml`."""

import re
from collections.abc import Iterator, Sequence

from sim.ui.page.content.simplified import Feature, features_by_subject
from tools.reference.markdown import page, table

LONGEST_CELL = 130
"""A simplification with more characters than this goes below the table."""

INTRODUCTION = """\
# What is modelled

Check this page before you trust a result. Each row says how closely dsim follows the real mechanism:

- **modelled**: the mechanism itself is simulated;
- **approximated**: it is simulated with the stated simplification;
- **absent**: it is not simulated.

[Semantics](semantics.md) has the exact rules, and
[Evidence](../../tests/validation/README.md) lists the tests of each feature.
`dsim report` lists the rows whose keys its scenario uses; `a: b` means `b` anywhere below `a`, and
`a.b` directly below it. Simplifications that are likely to change a result are also
[printed below it](../guide/reading-results.md#simplifications).

A model of a real system follows only the versions that its row names; `KIND@VERSION` selects one. If your version is
newer, compare its defaults with those in `dsim list registries`, `stores`, `policies`, `filters` or `limits`.
"""

LIMITS = """\
## Known limits of the numbers

- Common random numbers cover each request's own work and messages, not effects of the system's state.
- Time series count everything that happens in a window, including requests outside the measured period.
- `max_in_flight` counts requests. Abandoned attempts stop a run only when they fill the engine's one million rows.
- [`dsim explain`](../guide/explain.md) accounts for neither queueing nor crashes.
"""

EVIDENCE = """\
# Evidence

This page lists what each [modelled feature](../../docs/reference/modelled.md) is tested against. A *worked example* is
a small scenario whose result was derived from the rules, without the simulator. A *mutant* is a deliberate bug that the
test must detect.

## Roles of stores and registries

Each role of each store and registry, such as a leader, a follower, a sentinel or an agent, is lost as a process and as
a host. The harm must last as long as the product's own documents or source say. A test derives the roles from the
registered products, and fails if one has no row. [Their own page](roles/README.md) describes the table.
"""


def features_page() -> str:
    sections = (block for subject, features in features_by_subject().items() for block in _section(subject, features))
    return page([INTRODUCTION, *sections, LIMITS])


def evidence_page() -> str:
    blocks = [EVIDENCE]
    for subject, features in features_by_subject().items():
        rows = [(_short_name(feature), feature.evidence) for feature in features if feature.evidence]
        blocks += [f"## {subject}", table(("feature", "tested against"), rows)]
    return page(blocks)


def _section(subject: str, features: Sequence[Feature]) -> Iterator[str]:
    long = [feature for feature in features if len(feature.simplification) > LONGEST_CELL]
    rows = [
        (
            feature.name,
            ", ".join(f"`{key}`" for key in feature.keys) or "–",
            feature.state,
            "see below" if feature in long else feature.simplification or "–",
        )
        for feature in features
    ]
    yield f"## {subject}"
    yield table(("feature", "keys", "state", "simplification"), rows)
    for feature in long:
        yield f"**{_short_name(feature)}**: {feature.simplification.removesuffix('.')}."


def _short_name(feature: Feature) -> str:
    """Return the name without the list of mechanisms after its colon. One in code or parentheses does not count."""
    masked = re.sub(r"`[^`]*`|\([^)]*\)", lambda span: "_" * len(span[0]), feature.name)
    return feature.name[: len(masked.partition(": ")[0])]
