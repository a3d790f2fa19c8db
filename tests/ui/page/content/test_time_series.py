"""The values that the page shows for each cell in each time window."""

import pytest

from sim.engine import simulate
from sim.scenario import load_text
from sim.ui.page.content.structure import build_structure
from sim.ui.page.content.time_series import call_flow_series, cell_series
from tests.ui.page.systems import STOREFRONT

pytestmark = pytest.mark.quick

TEXT = """
scenario: s
run: {duration: 5s, warmup: 0s, replications: 1}
stores: {jobs: {rabbitmq: {queues: {mail: {dead_letters: failed}, failed: {}}}}}
services:
  api: {steps: [{publish: jobs.mail}]}
  mailer: {io: 10ms, consume: {jobs.mail: {prefetch: 1}}}
traffic: {users: {to: api, arrivals: constant(50/s)}}
"""


def test_flows_count_the_calls_between_two_services_and_their_tries() -> None:
    run = simulate(load_text(STOREFRONT, "f.yaml").resolve("baseline"), 0)
    found = {(flow["from"], flow["to"]): flow for flow in call_flow_series(run)}
    well, slow = found["web", "catalog"], found["web", "recommend"]
    assert found["shoppers", "gateway"]["calls"][5] == well["calls"][5] == slow["calls"][5] == 80
    assert well["failed"][5] == 0 and slow["failed"][5] > 30
    assert well["tries"] == sum(well["calls"]) and slow["tries"] > 1.9 * sum(slow["calls"])


def test_only_flows_with_failures_and_retries_have_their_series() -> None:
    run = simulate(load_text(STOREFRONT, "f.yaml").resolve("baseline"), 0)
    found = {(flow["from"], flow["to"]): flow for flow in call_flow_series(run)}
    well, slow = found["web", "catalog"], found["web", "recommend"]
    assert not {"ended", "attempts"} & set(well)
    assert sum(slow["attempts"]) == slow["tries"]
    assert slow["failed"][0] <= slow["ended"][0] < slow["calls"][0]  # some end in the next window


def test_every_cell_has_a_utilization_including_a_broker_with_dead_letters() -> None:
    model = load_text(TEXT, "s.yaml").resolve("baseline")
    busy = cell_series(simulate(model), build_structure(model), {})["busy"]
    assert all(0.0 <= share <= 1.0 for cell in busy for share in cell)
