"""Cases for locations, latency matrices, tiers of caches and read models."""

from tests.scenario.language.inert_cases import SYSTEM, Case, case
from tests.scenario.language.inert_network import GRAPH
from tests.scenario.language.inert_registry_effects import cases

LOCATED = SYSTEM.replace("network: {", "network: {locations: {a: Oslo, b: Rome}, ")
MEASURED = SYSTEM.replace("network: {", "network: {matrix: {file: ping.csv, values: round_trip}, ")
MAP = "network.topology.graph={file: map.gml, latency: 1ms}"
TIERED = """\
scenario: s
run: {duration: 2s, warmup: 0s, drain: 1s}
services:
  api: {steps: [{call: db, cache: {local: {entries: 9, ttl: 300ms}}}]}
  db: {io: 5ms}
  cms: {steps: [{purge: db}]}
traffic:
  users: {to: api, arrivals: poisson(80/s), key: uniform(3)}
  edits: {to: cms, arrivals: poisson(20/s), key: uniform(3)}
"""
INHERITED = tuple(f"{{entries: 9, ttl: 1s, inherit_ttl: {flag}}}" for flag in ("true", "false"))
MARKED = """\
scenario: s
run: {duration: 1s, warmup: 0s, drain: 1s}
judge_by: stale
services:
  api:
    steps: [{read_model: {outdate: a}}, {io: 1ms}, {read_model: {read: a}}, {read_model: {read: b}},
            {read_model: {outdate: b}}, {read_model: {update: a}}, {read_model: {update: b}}]
traffic: {users: {to: api, arrivals: poisson(40/s)}}
"""
CASES: dict[str, Case] = {
    **cases("NetworkForm", LOCATED, "network", "numbers", locations="{a: Oslo, b: Lima}", route_factor="2"),
    **cases("NetworkForm", MEASURED, "network", "numbers", matrix="null"),
    **cases("MatrixForm", MEASURED, "network.matrix", "numbers", file="other-ping.csv", values="one_way", unit="us"),
    **cases("MatrixForm", MEASURED, "network.matrix", "numbers", column="max_ms", from_column="via", to_column="exit"),
    **cases("PurgeForm", TIERED, "services.cms.steps.0", "numbers", purge="api"),
    "GraphForm.geographic": case(GRAPH, "network.topology.graph.geographic", "true", also=MAP),
}
for action in ("outdate", "update", "read"):
    steps = (f"{{read_model: {{{action}: {name}}}}}" for name in "ab")
    CASES[f"ReadModelActionForm.{action}"] = case(MARKED, "services.api.steps.1", *steps, as_is=False, shows="judged")
CASES["ReadModelForm.read_model"] = CASES["ReadModelActionForm.read"]
