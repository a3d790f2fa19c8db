"""Istio's passthrough clusters stand for any destination that the mesh does not know."""

import json
from pathlib import Path

import pytest

from sim.importers.fitting.inputs.sources import read_sources


@pytest.mark.parametrize("inbound", ["inbound|8080||", "InboundPassthroughClusterIpv4"])
@pytest.mark.parametrize(
    "destinations, callees",
    [
        ([("cart:8080", 8080), ("stock.shop.svc.cluster.local", 80)], {"cart", "stock"}),
        ([("web:8080", 7001), ("10.0.0.1:7002", 7002)], {"port-7001", "port-7002"}),
        ([("web:8080", 8080)], {"web-upstream"}),
    ],
    ids=["named", "other port or no name", "forwarded host header"],
)
def test_passthrough_calls_keep_their_destinations(
    inbound: str, destinations: list[tuple[str, int]], callees: set[str], tmp_path: Path
) -> None:
    common = {"method": "GET", "path": "/", "response_code": 200, "response_flags": "-", "duration": 9}
    calls = [(inbound, "web:8080", 8080), *(("PassthroughCluster", *destination) for destination in destinations)]
    entries = (
        {"start_time": 1.7e9 + n, "upstream_cluster": cluster, "authority": host, "upstream_host": f"10.0.0.1:{port}"}
        for n in range(30)
        for cluster, host, port in calls
    )
    (log := tmp_path / "web.log").write_text("\n".join(json.dumps(common | entry) for entry in entries))
    (facts,) = read_sources([log]).known
    assert {(link.caller, link.callee, link.each) for link in facts.links} == {("web", name, 1.0) for name in callees}
