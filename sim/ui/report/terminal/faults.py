"""Sentences that say when each fault occurred, and in which variants."""

from collections import Counter
from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any

from sim.answer.findings.releases import release_events
from sim.core.names import chaos_fault_kind
from sim.experiment import Results
from sim.experiment.metrics.downtime import failure_entry_by_episode

MAX_LISTED = 3
"""Maximum number of occurrences of one fault, or of faults from one `failures` entry, that the output lists
individually."""
CHAOS = "chaos"
MOST_SPARED_TARGETS_LISTED = 20


@dataclass(frozen=True, slots=True)
class Episode:
    """One occurrence of a fault in the first replication, with the variants in which it occurs. `end_s` is at most the
    end of the run."""

    name: str
    """The name shown for this fault: its own name, the name of its `failures` entry if that entry has many faults, or
    `chaos`."""
    start_s: float
    end_s: float
    variants: tuple[str, ...]
    lasts: bool
    """Whether the fault lasted until the end of the run."""
    fault: str


def episodes(results: Results) -> list[Episode]:
    """Return the occurrences of faults in time order. An occurrence that several variants share is listed once."""
    occurred: dict[tuple[str, str, float, float, bool], list[str]] = {}
    for variant in results.variants:
        first, display_names = results.of(variant)[0], _display_names(results, variant)
        for fault, start_s, end_s in first.faults:
            lasts = end_s >= first.stopped_at_s
            end = min(end_s, first.duration_s, first.stopped_at_s) if lasts else end_s
            occurred.setdefault((display_names.get(fault, fault), fault, start_s, end, lasts), []).append(variant)
    found = [
        Episode(name, start_s, end, tuple(variants), lasts, fault)
        for (name, fault, start_s, end, lasts), variants in occurred.items()
    ]
    return sorted(found, key=lambda episode: episode.start_s)


def _display_names(results: Results, variant: str) -> dict[str, str]:
    """Return the display names of the faults that are grouped under their entry or under `chaos`."""
    drawn = {name for name, _ in _drawn_chaos_faults(results, variant).get("entries", ())}
    causes = failure_entry_by_episode(results.models[variant].faults)
    many = {cause for cause, count in Counter(causes.values()).items() if count > MAX_LISTED}
    return {name: CHAOS if name in drawn else cause for name, cause in causes.items() if name in drawn or cause in many}


def _drawn_chaos_faults(results: Results, variant: str) -> Mapping[str, Any]:
    """Return the faults that `chaos` drew, and its seed; empty without chaos."""
    return results.origin.models.get(variant, {}).get("chaos") or {}


def variants_suffix_text(episode: Episode, results: Results) -> str:
    """Return a suffix that names the variants in which a fault occurred, such as `, in two_zones`, or "" if it occurred
    in all variants."""
    return "" if list(episode.variants) == results.variants else f", in {', '.join(episode.variants)}"


def fault_sentences(results: Results) -> list[str]:
    """Return one sentence for each occurrence of a fault, or a single sentence for a fault that occurred many times."""
    by_fault: dict[tuple[str, tuple[str, ...]], list[Episode]] = {}
    for episode in episodes(results):
        by_fault.setdefault((episode.name, episode.variants), []).append(episode)
    timed: list[tuple[float, str]] = []
    for group in by_fault.values():
        scheduled = all(_is_scheduled(episode, results) for episode in group)
        if scheduled and len(group) <= MAX_LISTED and group[0].name != CHAOS:
            sentences = [_episode_sentence(episode, results) for episode in group]
        else:
            by_clock = scheduled and not _declared_at_random(group[0], results)
            sentences = [
                _scheduled_episodes_sentence(group, results) if by_clock else _random_episodes_sentence(group, results)
            ]
        timed += zip((e.start_s for e in group), sentences, strict=False)
    return [sentence for _, sentence in sorted(timed)] + _never_occurred_sentences(results)


def has_random_faults(results: Results) -> bool:
    """Return whether the faults differ between the replications of a variant."""
    return any(
        run.faults != results.of(variant)[0].faults for variant in results.variants for run in results.of(variant)
    )


def _never_occurred_sentences(results: Results) -> list[str]:
    """Return a sentence for each declared fault that never occurred, since its effect is missing from the results.

    An entry with many such targets, such as a fleet of servers, gets one sentence.
    """
    spared: dict[str, list[str]] = {}
    for variant in results.variants:
        occurred = {name for run in results.of(variant) for name, _, _ in run.faults}
        absent = [fault for fault in results.models[variant].faults if fault.name not in occurred]
        counts = Counter(fault.cause for fault in absent)
        subjects = (
            f"“{fault.cause}” at {counts[fault.cause]:,} targets"
            if counts[fault.cause] > MOST_SPARED_TARGETS_LISTED
            else f"“{fault.name}”"
            for fault in absent
        )
        for subject in dict.fromkeys(subjects):
            spared.setdefault(subject, []).append(variant)
    return [
        f"Fault {subject}: occurred in no replication"
        + ("." if variants == results.variants else f" of {', '.join(variants)}.")
        for subject, variants in spared.items()
    ]


def _is_scheduled(episode: Episode, results: Results) -> bool:
    """Return whether this occurrence of a fault starts at the same time in every replication."""
    runs = [run for variant in episode.variants for run in results.of(variant)]
    return all((episode.fault, episode.start_s) in [(name, start_s) for name, start_s, _ in run.faults] for run in runs)


def _declared_at_random(episode: Episode, results: Results) -> bool:
    return any(f.name == episode.fault and f.at_random for f in results.models[episode.variants[0]].faults)


def _episode_sentence(episode: Episode, results: Results) -> str:
    end = "the end" if episode.lasts else f"{episode.end_s:.6g} s"
    when = (
        f"at {episode.start_s:.6g} s" if episode.end_s == episode.start_s else f"from {episode.start_s:.6g} s to {end}"
    )
    return f"{_fault_title(episode.name, results)}: {when}{variants_suffix_text(episode, results)}."


def _scheduled_episodes_sentence(group: list[Episode], results: Results) -> str:
    """Return one sentence that summarizes the faults of a `failures` entry, or of `chaos`, that occur in every
    replication."""
    active_s = sum(episode.end_s - episode.start_s for episode in group)
    first, last_s = group[0], max(episode.end_s for episode in group)
    many = f"{len(group):,} episodes from {first.start_s:.6g} s to {last_s:.6g} s, {active_s:.3g} s in all"
    return f"{_episodes_title(group, results)}: {many}{variants_suffix_text(first, results)}."


def _fault_title(name: str, results: Results) -> str:
    """Return `Fault “app dies”` or `Roll-out “version 2”`."""
    rollouts = {line.detail for run in results.runs for line in release_events(run)}
    return f"{'Roll-out' if name in rollouts else 'Fault'} “{name}”"


def _episodes_title(group: list[Episode], results: Results) -> str:
    """Return `Fault “app dies”` or `Chaos with seed 7 (3 crash, 1 pause)`."""
    chaos = _drawn_chaos_faults(results, group[0].variants[0])
    if group[0].name != CHAOS or not chaos:
        return _fault_title(group[0].name, results)
    kinds = Counter(chaos_fault_kind(episode.fault) for episode in group)
    drawn = ", ".join(f"{count} {kind}" for kind, count in kinds.most_common())
    return f"Chaos with seed {chaos['seed']} ({drawn})"


def _random_episodes_sentence(group: list[Episode], results: Results) -> str:
    """Return one sentence that summarizes a random fault's occurrences in the first replication."""
    active_s = sum(episode.end_s - episode.start_s for episode in group)
    many = f"{len(group):,} episode{'s' if len(group) > 1 else ''} in the first replication, {active_s:.3g} s in all"
    first = group[0]
    title, suffix = _fault_title(first.name, results), variants_suffix_text(first, results)
    return f"{title}: {many}, the first at {first.start_s:.6g} s{suffix}."
