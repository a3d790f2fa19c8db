"""What went wrong where in one run: faults, saturated resources, and callers that list dead servers."""

from collections.abc import Container, Iterable, Iterator, Mapping, Sequence
from itertools import product
from typing import Literal, NamedTuple

import numpy as np

from sim.core.names import SOURCE
from sim.core.numbers import format_percentage
from sim.core.words import listed, quoted, truncate_names
from sim.engine.observed.control_plane import (
    Journal,
    Span,
    ViewHistory,
    complement_spans,
    intersect_spans,
    merge_spans,
    read_journal,
    total_span_length_s,
)
from sim.engine.observed.journal import TRUTH
from sim.engine.observed.run import Run
from sim.experiment.metrics.cuts import NetworkCuts
from sim.experiment.selection.activity import Activity
from sim.experiment.selection.family import Family
from sim.experiment.selection.resources import families_by_key
from sim.experiment.selection.use import Use
from sim.systems.failures.roles import TARGETED
from sim.ui.report.picture.balancers import balanced_services
from sim.ui.report.picture.faults import DeclaredFault, declared_faults, targets_of
from sim.ui.report.picture.machines import grouped
from sim.ui.report.picture.parts import Plain, Subject, link_between

MOST_NAMED, MOST_SPANS = 3, 2
SHORTEST_STALE_S = 0.5
"""Every registry needs a moment to tell its callers. A shorter delay is not noted."""
NOTABLE_LOSS = 0.005
STRUCK = ("down", "paused", "stopping")
MACHINE_KINDS = frozenset({"node", "disk", "link", "zone", "region"})
Tone = Literal["fault", "saturated", "stale"]


class Note(NamedTuple):
    """A sentence about a run, and the times at which it applies to each subject. `word` is written on their parts."""

    tone: Tone
    word: str
    text: str
    spans: Mapping[Subject, Sequence[Span]]

    @property
    def concerns_machines(self) -> bool:
        """Whether only the picture of the machines shows its place."""
        return any(subject.kind in MACHINE_KINDS for subject in self.spans)

    def dated_text(self, end_s: float) -> str:
        """Return the sentence after its times: `30–55 s: …`."""
        spans = merge_spans(span for own in self.spans.values() for span in own)
        if len(spans) > MOST_SPANS:
            return f"{_seconds(total_span_length_s(spans))} s in {len(spans):,} periods: {self.text}"
        texts = (f"from {_seconds(a)} s" if b >= end_s else f"{_seconds(a)}–{_seconds(b)} s" for a, b in spans)
        return f"{' and '.join(texts)}: {self.text}"


def _seconds(time_s: float) -> str:
    return f"{time_s:,.0f}" if time_s >= 100.0 else f"{time_s:.3g}"


def notes_of(model: Plain, activity: Activity) -> list[Note]:
    """Return the faults and lossy links, then the saturated resources, then the callers with stale lists."""
    faults = *_fault_notes(model, activity.run), *_lossy_links(model, activity.run.end_s)
    found = *faults, *_saturation_notes(activity), *_stale_notes(model, activity)
    return [note for note in found if note.spans]


def _some(names: Iterable[str]) -> str:
    return listed(truncate_names(list(dict.fromkeys(names)), MOST_NAMED))


# Faults


def _fault_notes(model: Plain, run: Run) -> Iterator[Note]:
    episodes: dict[str, list[Span]] = {}
    for name, start_s, end_s in (episode for episode in run.faults if episode[1] < run.end_s):
        episodes.setdefault(name, []).append((start_s, min(end_s, run.end_s)))
    occurred = (fault for fault in declared_faults(model) if fault.name in episodes)
    for faults in grouped(occurred, lambda fault: (fault.cause, fault.kind)):
        spans: dict[Subject, list[Span]] = {}
        for fault in faults:
            declared = list(targets_of(fault, model))
            for span in episodes[fault.name]:
                for subject in _struck_at(fault, run, span[0]) or declared:
                    spans.setdefault(subject, []).append(span)
        yield Note("fault", faults[0].word, _fault_text(faults), spans)


def _lossy_links(model: Plain, end_s: float) -> Iterator[Note]:
    """Yield a note for the links that always lose a notable share of their packets."""
    lossy = (link for link in model["network"]["links"] if link.get("loss", 0.0) >= NOTABLE_LOSS)
    for links in grouped(lossy, lambda link: link["loss"]):
        share, subjects = format_percentage(links[0]["loss"]), [link_between(one["from"], one["to"]) for one in links]
        text = f"{share} of the packets are lost on {_some(subject.name for subject in subjects)}"
        yield Note("fault", f"{share} lost", text, {subject: [(0.0, end_s)] for subject in subjects})


def declared_notes(model: Plain) -> list[Note]:
    """Return a note for each cause of faults, without times, for a picture of a model that has not been run."""
    return [
        Note("fault", own[0].word, _fault_text(own), {one: () for fault in own for one in targets_of(fault, model)})
        for own in grouped(declared_faults(model), lambda fault: (fault.cause, fault.kind))
    ]


def _fault_text(faults: Sequence[DeclaredFault]) -> str:
    """Return a sentence about the faults of one cause: `node app-2 is down (“node dies”)`."""
    subjects = list(dict.fromkeys(fault.subject_text for fault in faults))
    condition = faults[0].fields.get("condition", faults[0].word)
    return f"{_some(subjects)} {'are' if len(subjects) > 1 else 'is'} {condition} ({quoted(faults[0].cause)})"


def _struck_at(fault: DeclaredFault, run: Run, start_s: float) -> list[Subject]:
    """Return the targets of a fault that names a role, such as the leader. Only the run's log has them."""
    has_roles = any(way.get("sender_roles") or way.get("receiver_roles") for way in fault.fields.get("ways", ()))
    if not (has_roles or "component" in fault.fields):
        return []
    lines = [line for line in run.journal if line.time_s == start_s]
    if has_roles:
        return [Subject("node", line.subject) for line in lines if line.event == TARGETED]
    struck = [line.subject for line in lines if line.component == TRUTH and line.event in STRUCK]
    return [Subject("instance", name) for name in struck] or [Subject("service", fault.fields["component"])]


# Saturated resources


def _saturation_notes(activity: Activity) -> Iterator[Note]:
    """Yield a note for each kind of resource. An instance's CPU has none while its whole machine is saturated."""
    node_of = {one.name: one.node for service in activity.outline.services for one in service.all_placed_instances}
    starts_s = activity.run.windows.start_s
    windows = np.column_stack([starts_s, starts_s + activity.lengths_s]).round(6)
    saturated = {family: _saturated_windows(family, activity) for family in families_by_key([activity]).values()}
    full_nodes = {
        node: mask for family in saturated if family.kind == "node" for node, mask in saturated[family].items()
    }
    for family, masks in saturated.items():
        if family.kind == "cpu":
            masks = {name: mask for name, mask in masks.items() if (mask > full_nodes.get(node_of[name], False)).any()}
        spans: dict[Subject, list[Span]] = {}
        for member, mask in masks.items():
            for subject in _users_of(family, member, node_of):
                spans.setdefault(subject, []).extend(merge_spans(map(tuple, windows[mask].tolist())))
        if masks:
            yield Note("saturated", "saturated", f"{_resource_text(family, list(masks))} saturated", spans)


def _saturated_windows(family: Family, activity: Activity) -> dict[str, np.ndarray]:
    """Return the windows in which each member was saturated, for those that ever were."""
    masks = zip(family.members, Use.of(family, [activity]).saturated[0], strict=True)
    return {member: mask for member, mask in masks if mask.any()}


def _users_of(family: Family, member: str, instances: Container[str]) -> list[Subject]:
    if family.kind in MACHINE_KINDS:
        return [Subject(family.kind, member)]
    if member in instances:
        return [Subject("instance", member)]
    return [Subject("service", name) for name in family.services]


def _resource_text(family: Family, members: Sequence[str]) -> str:
    if len(members) <= 1:
        return str(family.members[members[0]])
    return str(family.key) + ("" if len(members) == len(family.members) else f" ({_some(members)})")


# Stale lists of servers


class StaleEntry(NamedTuple):
    """A period in which a caller listed an instance that was down, paused or unreachable."""

    caller: Subject
    server: str
    span: Span


def _stale_notes(model: Plain, activity: Activity) -> Iterator[Note]:
    """Yield a note for each episode, or one for a service that has many. Services share a note if their callers and
    periods are the same."""
    episodes = []
    for service, entries in _stale_entries(model, activity):
        own = grouped(sorted(entries, key=lambda entry: entry.span), lambda entry: entry.span[0])
        if len(own) > MOST_SPANS:
            yield _stale_note(entries, f"instances of {service} that cannot answer")
        else:
            episodes += own
    for alike in grouped(episodes, lambda episode: frozenset((entry.caller, entry.span) for entry in episode)):
        entries = [entry for episode in alike for entry in episode]
        yield _stale_note(entries, f"{_some(entry.server for entry in entries)}, which cannot answer")


def _stale_entries(model: Plain, activity: Activity) -> Iterator[tuple[str, list[StaleEntry]]]:
    run, servers = activity.run, balanced_services(model)
    if not run.faults:
        return
    journal = read_journal(run, activity.outline.instances, activity.outline.sources)
    cuts = NetworkCuts(activity.outline, model, run)
    for views in grouped((view for view in journal.views if view.service in servers), lambda view: view.service):
        entries = [
            StaleEntry(_caller(view.client), name, span)
            for view, name in product(views, servers[views[0].service])
            for span in _stale_spans(view, name, journal, cuts)
        ]
        yield views[0].service, entries


def _stale_note(entries: Sequence[StaleEntry], servers_text: str) -> Note:
    by_caller = grouped(entries, lambda entry: entry.caller)
    spans = {own[0].caller: merge_spans(entry.span for entry in own) for own in by_caller}
    callers = [f"the clients of {name}" if kind == "clients" else name for kind, name in spans]
    verb = "list" if len(callers) > 1 or any(kind == "clients" for kind, _ in spans) else "lists"
    return Note("stale", "stale list", f"{_some(callers)} still {verb} {servers_text}", spans)


def _stale_spans(view: ViewHistory, instance: str, journal: Journal, cuts: NetworkCuts) -> list[Span]:
    server, end_s = journal.history(instance), journal.end_s
    if not (silent := merge_spans([*server.down, *server.paused, *cuts.spans(view.client, instance)])):
        return []
    client = journal.history(view.client)
    is_calling = complement_spans(merge_spans([*client.down, *client.paused, *client.stopping]), end_s)
    spans = intersect_spans(intersect_spans(silent, view.spans_in_view(instance, end_s)), is_calling)
    return [(start_s, until_s) for start_s, until_s in spans if until_s - start_s >= SHORTEST_STALE_S]


def _caller(client: str) -> Subject:
    if client.startswith(SOURCE):
        return Subject("clients", client.removeprefix(SOURCE).partition("@")[0])
    return Subject("instance", client)
