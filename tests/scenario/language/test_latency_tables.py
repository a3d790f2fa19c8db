"""The same measurements give the same latencies in every layout, and dsim says what it read and what is missing."""

from itertools import combinations, product
from pathlib import Path

import pytest

import sim
from sim.core.errors import DsimError
from sim.scenario.diagnostics import scenario_notes
from sim.scenario.notes import raise_notes_as_errors
from sim.ui.page.serving.session import _page_notes
from tests.marks import slow_except

SCENARIO = """\
network: {regions: {eu: [a], us: [b], asia: [c]}, matrix: {file: %s, values: round_trip, unit: ms, %s}, %s}
nodes: {app: {count: 3, zones: [a, b, c]}}
services: {api: {nodes: app, instances: 3, cpu: 1us}}
traffic: {users: {to: api, from: {region: eu}, arrivals: poisson(50/s)}}
"""
ROWS = ("eu", "us", 90), ("us", "eu", 94), ("eu", "asia", 160), ("us", "asia", 210)
ENDS = (
    "from,to", "from_region,to_region", "Source Region,Destination Region", "srcZone,dstZone", "origin,destination",
    "region_from,region_to", "SRC,DEST", "sending_region,receiving_region", "client,server", "source,peer",
    "region1,region2", "Site A,Site B", "von,nach", "region,remote_region",
)  # fmt: skip
VALUES = "avgrtt", "Latency (ms)", "p50", "mean", "ms", "round_trip", "delay"
STYLES = {
    "plain": ("{ends},{value}", "{0},{1},{2}"),
    "log": ("timestamp,{ends},ping_count,{value},rtt_stddev,loss", "2024-05-01T10:00:00Z,{0},{1},10,{2},0.3,0"),
    "data frame": (",{value},{ends},remarks", "7,{2},{0},{1},checked"),
}
FALLBACK = "across_regions: {latency: 40ms, bandwidth: 1Gbps}"


def load(folder: Path, table: str, keys: str = "", network: str = "") -> sim.Scenario:
    (folder / "ping.txt").write_text(table, encoding="utf-8")
    return sim.load_text(SCENARIO % ("ping.txt", keys, network), "s.yaml", folder=folder)


def round_trips_ms(scenario: sim.Scenario) -> list[float]:
    links = scenario.resolve("baseline").network.links
    return [round(2000 * links[a, b].latency.mean(), 6) for a, b in ("ab", "ba", "ac", "cb")]


def notes(scenario: sim.Scenario) -> str:
    return "\n".join(map(str, scenario_notes(scenario)))


def pairs(header: str, row: str = "{0},{1},{2}") -> str:
    return "\n".join([header, *(row.format(*cells) for cells in ROWS)]) + "\n"


def as_markdown(table: str) -> str:
    header, *rows = (f"| {line.replace(',', ' | ')} |" for line in table.splitlines())
    return "\n".join(["# Pings, in May", "", header, "|:--" * (header.count("|") - 1) + "|", *rows, "", "See a | b."])


@pytest.mark.parametrize("style", slow_except(STYLES, list(STYLES)[::3]))
@pytest.mark.parametrize("ends", ENDS)
def test_pairs_with_usual_headers(tmp_path: Path, ends: str, style: str) -> None:
    header, row = STYLES[style]
    for value, write in product(VALUES, (str, as_markdown)):
        scenario = load(tmp_path, write(pairs(header.format(ends=ends, value=value), row)))
        assert round_trips_ms(scenario) == [90, 94, 160, 210]
        text = notes(scenario)
        assert f"from the column {value}," in text and "Warning" not in text


@pytest.mark.parametrize(
    "table, note",
    [
        ("from_region,to_region,avgrtt\neu,us,90\neu,asia,160\nus,asia,210\n", "column avgrtt"),
        ("| Source | US | Asia |\n|---|---|---|\n| EU | 90 | 160 |\n| US |  | 210 |\n", ""),
        ("from,to,rtt\neu,us,88\neu,us,90\neu,us,92\neu,asia,160\nus,asia,210\n", "median of its samples (up to 3)"),
        ("from,to,rtt\neu,us,900\neu,us,timeout\nfrom,to,rtt\neu,us,90\neu,us,1\neu,asia,160\nus,asia,210", "up to 3"),
        ("From \\ To | `us` | [Asia](x.md)\n:-: | - | -\n**EU**<sup>1</sup> | _90_&nbsp;ms | 160\nUS | - | 210", ""),
        ("||us|\n|-|-|\n|eu|90|\n\n|a|b|\n|-|-|\n|eu|eu-1|\n\n||asia|\n|-|-|\n|eu|160|\n|us|210|", "2 tables"),
        (" src | dst | rtt\n-----+-----+----\n eu | us | 90\n eu | asia | 160\n us | asia | 210\n(3 rows)\n", "rtt"),
        ("eu,us,asia\n1,90,160\n90,1,210\n160,210,1\n", "in the order of the columns"),
        ("site,us,asia,origin,server\neu,90,160,5,6\nus,,210,7,8\n", ""),
    ],
)
def test_published_layouts(tmp_path: Path, table: str, note: str) -> None:
    scenario = load(tmp_path, table)
    assert round_trips_ms(scenario) == [90, 90, 160, 210]
    assert note in notes(scenario) if note else not notes(scenario)


@pytest.mark.parametrize(
    "header, row, question, answer",
    [
        ("from,to,min,avg,max,mdev", "{0},{1},1,{2},999,2", "min, avg or max", "column: avg"),
        ("from,to,rtt_p99,rtt_p50", "{0},{1},999,{2}", "rtt_p99 or rtt_p50", "column: rtt_p50"),
        ("from_dc,to_dc,max_rtt,median", "{0},{1},999,{2}", "max_rtt or median", "column: median"),
        ("from_dc,to_dc,distance_km", "{0},{1},{2}", "no column of latencies", "column: distance_km"),
        ("to,src_region,src_city,rtt", "{1},{0},Rome,{2}", "src_region or src_city", "from_column: src_region"),
        ("from,to_os,to_dc,to_az,rtt", "{0},bsd,{1},z,{2}", "column to_dc or to_az", "to_column: to_dc"),
    ],
)
def test_dsim_asks_which_column_is_meant(tmp_path: Path, header: str, row: str, question: str, answer: str) -> None:
    with pytest.raises(DsimError, match=f"{question}.*{answer}"):
        load(tmp_path, pairs(header, row))
    assert round_trips_ms(load(tmp_path, pairs(header, row), answer)) == [90, 94, 160, 210]


@pytest.mark.parametrize(
    "header, row, column",
    [
        ("from,to,p95_latency_ms,duration_s", "{0},{1},{2},60", "p95_latency_ms"),
        ("from,to,min_rtt_ms,time", "{0},{1},{2},1700000000", "min_rtt_ms"),
        ("from,to,pings_ms", "{0},{1},{2}", "pings_ms"),
        ("from,to,distance_ms", "{0},{1},{2}", "distance_ms"),
        ("src,dst,max_rtt,median", "{0},{1},{2},1", "max_rtt"),
        ("source,target,2024", "{0},{1},{2}", "2024"),
        ("from,to,rtt,metric", "{0},{1},{2},{0}", "rtt"),
        ("time,to,rtt", "{0},{1},{2}", "rtt"),
    ],
)
def test_doubtful_pairs_that_earlier_releases_read_get_a_warning(
    tmp_path: Path, header: str, row: str, column: str
) -> None:
    scenario = load(tmp_path, pairs(header, row))
    assert round_trips_ms(scenario) == [90, 94, 160, 210]
    assert f"Warning: ping.txt: latencies are from the column {column}," in notes(scenario)
    raise_notes_as_errors(scenario_notes(scenario))


def test_naming_the_column_settles_the_doubt(tmp_path: Path) -> None:
    table = pairs("from,to,max_rtt,median", "{0},{1},999,{2}")
    assert "such as column: median" in notes(load(tmp_path, table))
    scenario = load(tmp_path, table, "column: median")
    assert round_trips_ms(scenario) == [90, 94, 160, 210] and "Warning" not in notes(scenario)


@pytest.mark.parametrize(
    "table, note",
    [
        (pairs("region,to,rtt,origin", "{0},{1},{2},probe"), "places from 'region' and 'to'"),
        (pairs("source,destination,rtt,target", "{0},{1},{2},host"), "places from 'source' and 'destination'"),
        ("ms,eu,us,asia,origin\neu,,90,160,lab\nus,94,,210,lab\n", "senders in the column 'ms'"),
        ("time,eu,us,asia\neu,,90,160\nus,94,,210\n", "senders in the column 'time'"),
    ],
)
def test_tables_of_earlier_releases_keep_their_places(tmp_path: Path, table: str, note: str) -> None:
    scenario = load(tmp_path, table)
    assert round_trips_ms(scenario) == [90, 94, 160, 210] and note in notes(scenario)


@pytest.mark.parametrize(
    "table, keys, message",
    [
        (pairs("asia,eu,150"), "", "has no header"),
        (pairs("from,to,rtt"), "column: avg", "has no column 'avg'"),
        (pairs("from,to,rtt,rtt", "{0},{1},{2},1"), "column: rtt", "column rtt twice"),
        (pairs("timestamp,to,rtt", "2024-05-01,{1},{2}"), "", "name those of the two places"),
        (",us\neu,90\n", "column: us", "for a matrix, remove column"),
        ("from,to,percentile,rtt\neu,us,p50,90\neu,us,p99,300\n", "", "mixes values such as p50 and p99"),
        (as_markdown(pairs("from,to,rtt").replace("160", "slow")), "", "got slow.*see line 7"),
        (as_markdown(pairs("from,to,rtt").replace("160", "1,60")), "", "line 7 has more cells"),
        (pairs("from,to,rtt").replace("asia", "Azia"), "", r"ping.txt lacks asia \(it has Azia\)"),
    ],
)
def test_doubtful_tables_are_refused(tmp_path: Path, table: str, keys: str, message: str) -> None:
    with pytest.raises(DsimError, match=message):
        load(tmp_path, table, keys)


@pytest.mark.parametrize("fallback", [FALLBACK, "locations: {eu: Oslo, us: Chicago, asia: Tokyo}"])
def test_every_missing_region_and_pair_is_named(tmp_path: Path, fallback: str) -> None:
    regions = "asia", "eu", "us"
    every_pair = list(combinations(regions, 2))
    subsets = [subset for count in range(4) for subset in combinations(every_pair, count)]
    assert len(subsets) == 8
    for measured in subsets:
        table = "from,to,rtt\nmoon,orbit,9\n" + "".join(f"{a},{b},50\n" for a, b in measured)
        warnings = [line for line in notes(load(tmp_path, table, network=fallback)).splitlines() if ": ping" in line]
        absent = set(regions).difference(*measured)
        expected = absent or set().union(*(set(every_pair) - set(measured)))
        assert set(" ".join(warnings).replace(",", "").split()) & set(regions) == expected
        assert all(fallback.partition(":")[0] in warning for warning in warnings)


def test_a_misspelt_region_is_a_warning_with_the_tables_spelling(tmp_path: Path) -> None:
    (tmp_path / "ping.csv").write_text("from,to,rtt\nEU,Brazil,200\nEU,Asia,160\nBrazil,Asia,330\n")
    text = SCENARIO.replace("us: [b]", "brasil: [b]") % ("ping.csv", "", FALLBACK)
    scenario = sim.load_text(text, "s.yaml", folder=tmp_path)
    for found in (scenario_notes(scenario), _page_notes(scenario)):
        assert "ping.csv lacks brasil (it has Brazil), so these latencies come from across_regions" in str(found[0])
        raise_notes_as_errors(found)
    links = "[{zones: [a, b], latency: 1ms}, {zones: [b, c], latency: 1ms}]"
    assert "lacks" not in notes(scenario.changed({"network.between": links, "traffic.users.from": "{zone: a}"}))


@pytest.mark.parametrize("encoding", ["utf-8-sig", "utf-16", "cp1252"])
def test_a_markdown_file_in_any_encoding(tmp_path: Path, encoding: str) -> None:
    page, text = tmp_path / "ping.md", SCENARIO % ("ping.md", "", "")
    page.write_text(as_markdown(pairs("from,to,rtt", "{0},{1},{2}000 µs")), encoding, newline="\r\n")
    assert round_trips_ms(sim.load_text(text, "s.yaml", folder=tmp_path)) == [90, 94, 160, 210]
    for content, message in (("# Title", "has no Markdown table"), ("|a|b|\n|-|-|", "has no latencies")):
        page.write_text(content, encoding)
        with pytest.raises(DsimError, match=message):
            sim.load_text(text, "s.yaml", folder=tmp_path)
