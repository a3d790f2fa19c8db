"""Notes say where a recording is too coarse for the model."""

import json

import pytest
import yaml

import sim
from tests.importers.formats_written import LOGS, requests


@pytest.mark.parametrize("name", ["nginx", "traefik-text", "envoy"])
@pytest.mark.parametrize("latency_ms", [0, 1, 5])
def test_times_at_the_resolution_of_a_log(tmp_path, name, latency_ms) -> None:
    lines = (LOGS[name](request._replace(latency_ms=latency_ms)) for request in requests(200))
    (tmp_path / "access.log").write_text("\n".join(lines))
    assert any("the log's resolution" in note for note in sim.fit(tmp_path).notes) == (latency_ms < 2)


def fit_spans(folder, *others):
    """Fit traces of the service `cart`. The other spans are children of its server span, unless they say otherwise."""
    trace = [{"id": "1", "name": "get", "kind": "SERVER", "duration": 9000}]
    trace += [{"id": str(number), "parentId": "1", **span} for number, span in enumerate(others, 2)]
    shared = {"duration": 4000, "localEndpoint": {"serviceName": "cart"}}
    spans = [
        shared | {"traceId": f"{n:x}", "timestamp": 17 * 10**14 + n * 10**5} | s for n in range(1, 60) for s in trace
    ]
    (folder / "traces.json").write_text(json.dumps(spans))
    fitted = sim.fit(folder)
    return set(yaml.safe_load(fitted.text)["services"]) - {"cart"}, " ".join(fitted.notes)


FIND = {"name": "cart_mongo_find"}
TAGGED = {"name": "find", "kind": "CLIENT", "tags": {"db.system.name": "mongodb"}}
UNMARKED = {"name": "reserve", "localEndpoint": {"serviceName": "stock"}}
GUESSED, SELF_TIME = "were taken as calls to stores", "but count as self time"


@pytest.mark.parametrize(
    "spans, callees, note",
    [
        ([FIND], {"cart-mongo"}, GUESSED),
        ([{"name": "q", "tags": {"db.system": "mysql", "db.statement": "SELECT 1"}}], {"cart-mysql"}, GUESSED),
        ([{"name": "q", "tags": {"db.system": "sqlite"}}], set(), None),
        ([{"name": "MongoFindUser"}], {"cart-mongo"}, GUESSED),
        ([UNMARKED, UNMARKED | FIND | {"parentId": "2"}], {"stock", "stock-mongo"}, GUESSED),
        ([UNMARKED, UNMARKED | TAGGED | {"parentId": "2"}], {"stock", "mongodb"}, None),
        ([FIND, {"name": "q", "tags": {"db.system": "mongodb"}}], {"cart-mongo"}, GUESSED),
        ([FIND, {"name": "stock", "kind": "CLIENT"}], {"stock"}, SELF_TIME),
        ([{"name": "get_redis_client"}], set(), SELF_TIME),
        ([{"name": "redis_setup"}], set(), SELF_TIME),
        ([{"name": "mongo.ready"}], set(), SELF_TIME),
        ([{"name": "postgres.execute"}], {"cart-postgres"}, GUESSED),
        ([{"name": name, "kind": "CLIENT"} for name in ("mongo_rate", "mongo_user")], {"cart-mongo"}, GUESSED),
        ([FIND | {"kind": "CLIENT"}, UNMARKED | {"parentId": "2", "kind": "SERVER"}], {"stock"}, None),
        ([{"name": "redis", "kind": "CLIENT"}], {"redis"}, None),
        ([{"name": "render"}], set(), None),
        ([{"name": "build_mongo_query"}], set(), SELF_TIME),
        ([{"name": "kafka_write"}], set(), SELF_TIME),
        ([TAGGED], {"mongodb"}, None),
        ([TAGGED, FIND], {"mongodb"}, SELF_TIME),
        ([FIND, TAGGED | {"parentId": "2"}], {"mongodb"}, None),
        ([{"name": "stock", "kind": "CLIENT"}, FIND | {"parentId": "2"}], {"stock"}, None),
    ],
)
def test_internal_spans_for_stores(tmp_path, spans, callees, note) -> None:
    services, notes = fit_spans(tmp_path, *spans)
    assert services == callees
    assert [text for text in (GUESSED, SELF_TIME) if text in notes] == ([note] if note else [])


@pytest.mark.parametrize("parent", ["1", None])
def test_calls_that_start_a_trace_are_reported(tmp_path, parent) -> None:
    server = {"name": "get", "kind": "SERVER", "parentId": "2", "localEndpoint": {"serviceName": "stock"}}
    _, notes = fit_spans(tmp_path, {"name": "get", "kind": "CLIENT", "parentId": parent}, server)
    assert ("Calls of cart that start a trace" in notes) == (parent is None)


def test_a_manifest_names_the_store_of_internal_spans(tmp_path) -> None:
    services = "cart: {image: x, links: [db1]}, stock: {image: y, links: [db1]}, db1: {image: mongo}"
    (tmp_path / "compose.yaml").write_text(f"services: {{{services}}}")
    assert fit_spans(tmp_path, UNMARKED, UNMARKED | FIND | {"parentId": "2"}, FIND)[0] == {"stock", "db1"}


def test_an_internal_span_below_a_producer_is_a_consumer(tmp_path) -> None:
    handler = UNMARKED | {"parentId": "2", "duration": 50_000}
    fit_spans(tmp_path, {"name": "send", "kind": "PRODUCER"}, handler, UNMARKED | TAGGED | {"parentId": "3"})
    assert "consume" in yaml.safe_load(sim.fit(tmp_path).text)["services"]["stock"]


def test_a_service_with_several_internal_spans_per_call_is_reported(tmp_path) -> None:
    step = UNMARKED | {"parentId": "2"}
    _, notes = fit_spans(tmp_path, {"name": "get", "kind": "CLIENT"}, step, step, UNMARKED | TAGGED | {"parentId": "3"})
    assert "The work of stock counts as that of its callers" in notes


@pytest.mark.parametrize("span, store, origin", [(FIND, "cart-mongo", "inferred"), (TAGGED, "mongodb", "measured")])
def test_the_origin_of_a_store_says_whether_it_is_a_guess(tmp_path, span, store, origin) -> None:
    fit_spans(tmp_path, span)
    origins = yaml.safe_load(sim.fit(tmp_path).text)["origins"]
    assert origins[f"services.{store}"] == origin


def test_a_proxy_with_only_client_spans_is_reported(tmp_path) -> None:
    hop = {"name": "egress", "kind": "CLIENT", "localEndpoint": {"serviceName": "gateway"}}
    services, notes = fit_spans(tmp_path, hop, UNMARKED | {"kind": "SERVER", "parentId": "2"})
    assert services == {"stock"} and "The work of gateway counts as that of its callers" in notes


def test_an_example_with_comments_does_not_stop_the_fit(tmp_path) -> None:
    (tmp_path / "example.json").write_text('{\n  // a response\n  "traceId": "1"\n}')
    assert "example.json" in fit_spans(tmp_path)[1]


@pytest.mark.parametrize("peer", [{}, {"remoteEndpoint": {"serviceName": "chat"}}])
def test_a_callee_that_only_a_span_name_suggests_is_reported(tmp_path, peer) -> None:
    services, notes = fit_spans(tmp_path, {"name": "chat", "kind": "CLIENT"} | peer)
    assert services == {"chat"} and ("guessed from span names: chat" in notes) == (not peer)
