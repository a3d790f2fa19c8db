"""The views of resources: their tables, the graphs, the answer and its JSON."""

import math
from collections.abc import Iterator

import sim
from sim.answer.tables import Tables
from sim.core.statistics import Estimate
from sim.experiment.selection.components import components_of
from sim.ui.report import document
from tests.validation.views.cells import Case, Check, same_estimate


def _subject(case: Case, variant: str, label: str) -> str | None:
    """Return the resource of `select` that a label names; None for a group such as `CPU of api-1…3`."""
    return label if label in set(map(str, components_of(case.results, variant, "resource"))) else None


def _check(case: Case, variant: str, subject: str, measure: str, shown: float) -> Iterator[Check]:
    """Yield a check if the subject has the measure."""
    try:
        expected = case.cell(variant, measure, resource=subject).value
    except sim.DsimError:
        return
    if not math.isnan(expected):
        yield Check(f"{variant} {subject} {measure}", shown, expected)


def by_flow(case: Case) -> Iterator[Check]:
    """Check `Results.resources`."""
    for (variant, label), rows in case.results.resources().groupby(["variant", "resource"], sort=False):
        if subject := _subject(case, variant, label):
            yield from _check(case, variant, subject, "utilization", rows.utilization.iloc[0])
            yield from _check(case, variant, subject, "capacity", rows.capacity.iloc[0])
            if math.isclose(rows.held_share.sum(), 1.0):  # else a store's own servers use it too
                yield from _check(case, variant, subject, "held", rows.held.sum())
                yield from _check(case, variant, subject, "waiting", rows.waiting.sum())


def table(case: Case) -> Iterator[Check]:
    for row in Tables(case.results, case.results.variants).resource_rows:
        if subject := _subject(case, row.variant, row.resource):
            yield from _check(case, row.variant, subject, "utilization", row.utilization)
            yield from _check(case, row.variant, subject, "saturated", row.saturated_s)
            if not math.isnan(row.wait_s):  # the wait for a core stands either with a service or with its nodes
                yield from _check(case, row.variant, subject, "wait", row.wait_s)


def services(case: Case) -> Iterator[Check]:
    """Check the services of the call graph."""
    for variant in case.results.variants:
        graph, measured = case.results.to_networkx(variant), case.results.of(variant)[0].scope_of
        for name, node in graph.nodes(data=True):
            if node["kind"] == "service" and ("service", name) in measured:
                shown = [("utilization", node["utilization"]), ("offered", node["offered_per_s"])]
                shown += [("mean", node["latency_mean_s"]), ("errors", 1.0 - node["ok_share"])]
                for measure, value in shown:
                    yield Check(f"{variant} {name} {measure}", value, case.cell(variant, measure, service=name).value)


def machines(case: Case) -> Iterator[Check]:
    """Check the nodes, disks and links of the JSON with their intervals, and the links of the network's graph."""
    for variant, data in document(case.results)["variants"].items():
        taken = {name for service in case.results.models[variant].services for name in service.all_instances}
        nouns = {"nodes": "CPU of ", "disks": "disk of ", "links": "link "}
        some = [(kind, name) for kind in nouns for name in list(data[kind])[:4] if name not in taken]
        for kind, name in some:
            parts = (data[kind][name]["utilization"][part] for part in ("value", "low", "high"))
            shown = Estimate(*(math.nan if part is None else part for part in parts))
            if subject := _subject(case, variant, nouns[kind] + name):
                expected = case.cell(variant, "utilization", resource=subject)
                if not math.isnan(expected.value):  # the JSON has 0 for a node whose instances never ran
                    yield from same_estimate(f"{variant} {subject}", shown, expected)
        edges = case.results.network_graph(variant).edges(data=True) if data["links"] else ()
        for start, end, link in edges:
            if subject := _subject(case, variant, f"link {start} → {end}"):
                yield from _check(case, variant, subject, "utilization", link["utilization"])
                yield from _check(case, variant, subject, "waiting", link["queue_mean"])
