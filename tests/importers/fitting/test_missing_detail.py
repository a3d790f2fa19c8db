"""Notes say where a recording is too coarse for the model."""

import json

import pytest

import sim
from tests.importers.formats_written import LOGS, requests


@pytest.mark.parametrize("name", ["nginx", "traefik-text", "envoy"])
@pytest.mark.parametrize("latency_ms", [0, 1, 5])
def test_times_at_the_resolution_of_a_log(tmp_path, name, latency_ms) -> None:
    lines = (LOGS[name](request._replace(latency_ms=latency_ms)) for request in requests(200))
    (tmp_path / "access.log").write_text("\n".join(lines))
    assert any("the log's resolution" in note for note in sim.fit(tmp_path).notes) == (latency_ms < 2)


@pytest.mark.parametrize(
    "child, is_reported",
    [
        ({"name": "cart_mongo_find"}, True),
        ({"name": "render"}, False),
        ({"name": "cart_mongo_find", "kind": "CLIENT", "tags": {"db.system.name": "mongodb"}}, False),
    ],
)
def test_spans_that_only_name_a_store(tmp_path, child, is_reported) -> None:
    pair = {"id": "1", "name": "get", "kind": "SERVER", "duration": 9000}, {"id": "2", "parentId": "1", **child}
    shared = {"duration": 4000, "localEndpoint": {"serviceName": "cart"}}
    spans = [
        shared | {"traceId": f"{n:x}", "timestamp": 17 * 10**14 + n * 10**5} | s for n in range(1, 60) for s in pair
    ]
    (tmp_path / "traces.json").write_text(json.dumps(spans))
    assert any("self time: cart_mongo_find." in note for note in sim.fit(tmp_path).notes) == is_reported
