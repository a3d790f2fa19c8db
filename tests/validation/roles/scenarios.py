"""The scenario of a deployment: steady traffic in a few flows, and every server on a host of its own."""

from typing import Any

from sim.model import Model
from sim.scenario import load
from tests.validation.roles.table import Deployment

STORE = "db"
RATE_PER_S = 40
WINDOW_S = 0.25
TIMEOUT = "1s"
CONSUME, CONSUMER = "consume", "worker"
"""The flow of the messages that a broker delivers, and the service that gets them."""
REMOVAL, REMOVED_INSTANCE = "removal", "api-1"
"""The flow to a service of which one instance dies after the loss. Its harm ends when the caller learns of that."""


def _store_system(deployment: Deployment) -> dict[str, Any]:
    """Return a caller for each flow. In one caller, the flows would share a round robin, and each meet one server."""
    services: dict[str, Any] = {}
    for flow, step in deployment.flows.items():
        if flow == CONSUME:
            services[CONSUMER] = {"io": "1ms", "consume": {f"{STORE}.jobs": {}}}
        else:
            policy = {} if "lock" in step else {"calls": {STORE: {"timeout": TIMEOUT}}}
            services[flow] = {"nodes": "front", "steps": [step], **policy}
    stores = {STORE: {deployment.kind: deployment.settings}}
    return {"stores": stores, "nodes": {"front": {"count": 1}}, "services": services}


def _registry_system(deployment: Deployment) -> dict[str, Any]:
    """Return a caller and its callees. They are so many that one death does not start Eureka's self-preservation."""
    callees = {flow: "api" if flow == REMOVAL else "stable" for flow in deployment.flows}
    web = {"endpoints": {flow: [{"call": callee, "timeout": TIMEOUT}] for flow, callee in callees.items()}}
    round_robin = {"calls": {callee: {"balance": "round_robin"} for callee in callees.values()}}
    services = {
        "api": {"nodes": "app", "instances": 2, "io": "1ms"},
        "stable": {"nodes": "back", "instances": 8, "io": "1ms"},
    }
    called = {name: service for name, service in services.items() if name in callees.values()}
    return {
        "registry": {deployment.kind: deployment.settings},
        "nodes": {"front": {"count": 1}, "app": {"count": 2}, "back": {"count": 1, "cores": 8}},
        "services": called | {"web": web | round_robin | {"nodes": "front", "registry": "none"}},
    }


def model_of(deployment: Deployment, duration_s: float, failures: dict[str, Any]) -> Model:
    system = _registry_system(deployment) if deployment.section == "registry" else _store_system(deployment)
    arrivals = {"arrivals": f"constant({RATE_PER_S}/s)", "key": "uniform(100000)"}
    run = {"duration": f"{duration_s}s", "warmup": "0s", "window": f"{WINDOW_S}s", "record": "all", "sampling": "none"}
    entry = "web." if deployment.section == "registry" else ""
    traffic = {flow: {"to": entry + flow, **arrivals} for flow in deployment.flows if flow != CONSUME}
    return load({"scenario": "roles", "run": run, **system, "traffic": traffic, "failures": failures}).resolve(
        "baseline"
    )
