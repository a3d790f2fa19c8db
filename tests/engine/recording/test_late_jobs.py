"""A caller that gives up does not stop its handler, so the handler's jobs must be measured as if it had waited."""

from copy import deepcopy

import pytest

from tests.engine.test_jobs import KAFKA, RABBITMQ, SQS, run, system

HANDLER_S = 3.0
PUBLISH = {"publish": "bus.jobs"}
CHANNEL = {"channels": {"work": {}}, "steps": [{"send": "work"}]}
TWO_QUEUES = {"rabbitmq": {"queues": {"jobs": {}, "first": {}}}}
BATCH = {"batch": {"size": 3, "wait": "2s"}}
HANDOVERS = {
    "rabbitmq": (RABBITMQ, {}),
    "sqs": (SQS, {}),
    "kafka": (KAFKA, {}),
    "two consumer groups": (KAFKA, {"audit": {"consume": {"bus.jobs": {}}, "io": "20ms"}}),
    "channel": (RABBITMQ, {"api": CHANNEL | {"workers": {"senders": {"range": "work", "steps": [PUBLISH]}}}}),
    "job after a batch": (
        TWO_QUEUES,
        {"api": {"steps": [{"publish": "bus.first"}]}, "stage": {"consume": {"bus.first": BATCH}, "steps": [PUBLISH]}},
    ),
    "outbox": (
        RABBITMQ,
        {
            "api": {"steps": [{"transaction": {"store": "db", "steps": [{"outbox": "relay"}]}}]},
            "relay": {"steps": [{"relay": {"store": "db", "every": "5s", "steps": [PUBLISH]}}]},
        },
    ),
    "beside effects": (RABBITMQ, {"billing": {"steps": [{"effect": "charge"}]}}),
}


def job_flows(handover: str, caller: str, timeout: str):
    broker, services = deepcopy(HANDOVERS[handover])
    tree = system(broker, {}, [{"io": "100ms"}])
    tree["stores"]["db"] = "postgres"
    tree["services"] |= services
    tree["services"]["api"]["steps"].insert(0, {"io": f"{HANDLER_S}s"})
    request = {"to": "api", "timeout": timeout}
    if caller == "service":  # the request itself succeeds
        tree["services"]["web"] = {"steps": [{"call": "api", "timeout": timeout, "optional": True}]}
        request = {"to": "web"}
    # Both classes number their requests from 0, at different times.
    tree["traffic"] = {name: request | {"arrivals": f"poisson({rate}/s)"} for name, rate in (("a", 1), ("b", 0.3))}
    flows = run(tree).flows().loc["baseline"]
    return flows[flows.kind == "job"]


@pytest.mark.parametrize("caller", ["user", "service"])
@pytest.mark.parametrize("handover", HANDOVERS)
def test_a_timeout_changes_neither_the_number_nor_the_latency_of_jobs(handover: str, caller: str) -> None:
    patient, impatient = (job_flows(handover, caller, timeout) for timeout in ("10s", "1s"))
    assert patient.latency_mean_s.min() >= HANDLER_S
    for column in ("offered", "ok", "unfinished", "latency_mean_s", "latency_max_s", "wait_mean_s"):
        assert impatient[column].to_dict() == pytest.approx(patient[column].to_dict(), abs=1e-6), column
