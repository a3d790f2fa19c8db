"""`summary`, `flows`, `availability`, `to_networkx` and the tables of sweeps."""

import math
from collections.abc import Iterator

import sim
from sim.core.statistics import Estimate
from sim.engine.measures import measures_of
from tests.validation.views.cells import Case, Check, same_estimate
from tests.validation.views.systems import REPLICATIONS

TRAFFIC_COLUMNS = [measure.name for measure in measures_of("traffic")]
FLOW_COLUMNS = {
    "offered": "requests",
    "latency_mean_s": "mean",
    **{
        name: name
        for name in ("ok", "failed", "unfinished", "throughput_per_s", "latency_p50_ok_s", "latency_p99_ok_s")
    },
}
JOB_COLUMNS = {"wait_mean_s": "wait", "backlog_s": "backlog", "killed": "killed", "redelivered": "redelivered"}


def summary(case: Case) -> Iterator[Check]:
    table = case.results.summary()
    for variant, source in case.classes:
        row = table.loc[variant, source]
        for column in TRAFFIC_COLUMNS:
            expected = case.cell(variant, column, source=source)
            if not (math.isnan(row[column]) and "too few" in expected.reason):
                yield Check(f"{variant} {source} {column}", row[column], expected.value)
                yield Check(f"{variant} {source} {column} ±", row[f"{column}_half_width"], expected.half_width)


def flows(case: Case) -> Iterator[Check]:
    for (variant, flow), row in case.results.flows().iterrows():
        for column, measure in (FLOW_COLUMNS | (JOB_COLUMNS if row["kind"] == "job" else {})).items():
            yield Check(f"{variant} {flow} {column}", row[column], case.cell(variant, measure, flow=flow).value)


def availability(case: Case) -> Iterator[Check]:
    table = case.results.availability() if case.classes else None
    for variant, source in case.classes:
        row = table.loc[variant, "source", source]
        shown = Estimate(row.availability, row.availability_low, row.availability_high)
        yield from same_estimate(f"{variant} {source}", shown, case.cell(variant, "availability", source=source))


def graph(case: Case) -> Iterator[Check]:
    """Check the traffic classes, and their edges if all their requests go to one service."""
    for variant in case.results.variants:
        found = case.results.to_networkx(variant)
        for name in (name for name, kind in found.nodes(data="kind") if kind == "source"):
            source, edges = name.removeprefix("traffic."), [edge for *_, edge in found.out_edges(name, data=True)]
            mean, errors, offered = (case.cell(variant, one, source=source) for one in ("mean", "errors", "offered"))
            for place, shown in (("node", found.nodes[name]), *(("edge", edge) for edge in edges if not edges[1:])):
                yield Check(f"{variant} {place} {source} mean", shown["latency_mean_s"], mean.value)
                yield Check(f"{variant} {place} {source} offered", shown["offered_per_s"], offered.value)
                if "disconnected" not in case.results.select(source=source).measures:  # the graph has their attempts
                    yield Check(f"{variant} {place} {source} ok", shown["ok_share"], 1.0 - errors.value)


def sweep(case: Case) -> Iterator[Check]:
    """Check the point of a sweep that is the case itself. It simulates again, so only some cases have one."""
    if not (case.is_generated and case.name.endswith("1")):
        return
    seed = case.results.runs[0].seed
    swept = sim.sweep(case.scenario, {"run.seed": [seed, seed + 1]}, replications=REPLICATIONS, workers=1)
    points, selected = (table[table["run.seed"] == str(seed)] for table in (swept.to_frame(), swept.select().table()))
    for row in points.to_dict("records"):
        for column in TRAFFIC_COLUMNS:
            shown = Estimate(row[column], row[f"{column}_low"], row[f"{column}_high"])
            expected = case.cell(row["variant"], column, source=row["source"])
            yield from same_estimate(f"{row['variant']} {row['source']} {column}", shown, expected)
    for row in selected.itertuples():
        expected = case.cell(row.variant, row.measure, source=row.subject)
        yield from same_estimate(f"{row.variant} {row.measure}", Estimate(row.value, row.low, row.high), expected)
