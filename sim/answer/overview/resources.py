"""The lines about resources: each saturated one once, or the busiest one of a healthy system."""

__lazy_modules__ = ["sim.answer.tables.over_time"]

from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence

from sim.answer.overview.blocks import Line, labelled
from sim.answer.tables.figure_text import time_text, utilization_text
from sim.answer.tables.over_time import variant_names
from sim.answer.tables.resources import IDLE
from sim.answer.tables.saturated import SaturatedResource
from sim.core.words import listed
from sim.experiment.selection.variant_resources import BusiestResource

LABEL = "Resources"
BRIEF = 0.2
"""Saturation for less than this share of the longest one is only listed, in one line for all such resources."""
MOST_FIGURES = 3
"""Figures of more variants than this are given as a range."""
ONLY_HOLDER = 0.995

ByVariant = Mapping[str, SaturatedResource]


def resource_lines(
    saturated: Mapping[str, Sequence[SaturatedResource]],
    busiest: Callable[[str], BusiestResource | None],
    instance_notes: Sequence[str],
    over_time: Collection[str],
) -> list[Line]:
    """Return the lines for the variants that are the keys of `saturated`. `busiest` finds a variant's busiest one.

    The resources in `over_time` change with time, and get no mean utilization.
    """
    variants = list(saturated)
    by_name = _by_name((variant, one) for variant, own in saturated.items() for one in own)
    if by_name:
        texts = list(_saturated_texts(by_name, variants, over_time))
    else:
        found = ((variant, resource) for variant in variants if (resource := busiest(variant)))
        found = ((variant, resource) for variant, resource in found if resource.utilization >= IDLE)
        texts = list(_busiest_texts(_by_name(found), variants))
    return labelled(LABEL, [*texts, *instance_notes])


def _by_name[Resource: (SaturatedResource, BusiestResource)](
    resources: Iterable[tuple[str, Resource]],
) -> dict[str, dict[str, Resource]]:
    found: dict[str, dict[str, Resource]] = {}
    for variant, resource in resources:
        found.setdefault(resource.name, {})[variant] = resource
    return found


def _saturated_texts(
    by_name: Mapping[str, ByVariant], variants: Sequence[str], over_time: Collection[str]
) -> Iterator[str]:
    longest_s = {name: max(one.saturated_s for one in own.values()) for name, own in by_name.items()}
    brief = [name for name in by_name if longest_s[name] < BRIEF * max(longest_s.values())]
    brief = brief if len(brief) > 1 else []
    for name in sorted((name for name in by_name if name not in brief), key=lambda name: -longest_s[name]):
        own = by_name[name]
        durations = _figures_text([one.saturated_s for one in own.values()], time_text)
        mean = "" if any(one.subjects[0] in over_time for one in own.values()) else _mean_text(own)
        has_figure_each = len({time_text(one.saturated_s) for one in own.values()}) > 1 and len(own) <= MOST_FIGURES
        owners = f"{listed(own)}: " if has_figure_each else _owners(own, variants)
        yield f"{owners}{name} saturated for {durations}{mean}{_holder_text(own)}"
    alike: dict[str, list[str]] = {}
    for name in brief:
        alike.setdefault(_owners(by_name[name], variants), []).append(name)
    for owners, names in alike.items():
        bound = "a mean of at most " if len(names) > 1 or len(by_name[names[0]]) > 1 else ""
        yield f"{owners}{listed(names)} saturated for {bound}{time_text(max(longest_s[name] for name in names))}"


def _busiest_texts(by_name: Mapping[str, Mapping[str, BusiestResource]], variants: Sequence[str]) -> Iterator[str]:
    parts = [
        f"{name} at {_figures_text([one.utilization for one in own.values()], utilization_text)}"
        + (f" in {listed(own)}" if len(own) < len(variants) else "")
        for name, own in by_name.items()
    ]
    labels = (one.label for own in by_name.values() for one in own.values() if one.is_surpassed)
    yield "none is saturated" + (f"; {next(labels, 'busiest')}: {'; '.join(parts)}" if parts else "")


def _owners(own: ByVariant, variants: Sequence[str]) -> str:
    return f"{variant_names(list(own), variants)}: " if len(variants) > 1 else ""


def _figures_text(values: Sequence[float], text: Callable[[float], str]) -> str:
    """Return a figure for each variant, in their order; one if they agree, and a range if there are many."""
    texts = list(map(text, values))
    if len(set(texts)) == 1:
        return texts[0]
    return listed(texts) if len(texts) <= MOST_FIGURES else f"{text(min(values))} to {text(max(values))}"


def _mean_text(own: ByVariant) -> str:
    """Return the mean utilization, unless that of one member would pass for that of several."""
    if any(one.subjects[1:] for one in own.values()):
        return ""
    return f", at {_figures_text([one.utilization for one in own.values()], utilization_text)} on average"


def _holder_text(own: ByVariant) -> str:
    """Return the flow that holds most of a resource, if it is the same in all these variants."""
    holders = [one.holder for one in own.values() if one.holder]
    if len(holders) < len(own) or len({holder.flow for holder in holders}) > 1:
        return ""
    shares = [holder.share for holder in holders]
    if min(shares) >= ONLY_HOLDER:
        return f", held by {holders[0].flow}"
    return f", held by {holders[0].flow} (about {_figures_text(shares, utilization_text)})"
