"""`advise` finds optima that are known from queueing theory, and claims no more than it confirmed."""

import json
from concurrent.futures import ThreadPoolExecutor

import pytest

import sim
from sim.core.errors import DsimError
from sim.search.confirmation import RISK, risk_of_attempt
from sim.search.decisions.design_trials import DesignCost
from tests.ui.cli.command import Command

TANDEM = """\
run: {duration: 20s, warmup: 2s}
prices: {core: 10/month}
services:
  web: {instances: 6, cores: 1, steps: [{cpu: exponential(15ms)}, {call: db}, {call: psp}]}  # the front
  db: {instances: 1, cores: 1, cpu: exponential(25ms)}
  psp: {io: 1ms}
traffic: {users: {to: web, arrivals: poisson(100/s)}}
"""
"""The services need 1.5 and 2.5 cores, so 2 and 3 instances are the least that keep up."""
CLAIM, INSTANCES = "p99 < 2s", "services.*.instances"
BEST = {"services.web.instances": "2", "services.db.instances": "3"}

dsim = Command("advise")


def advise(text=TANDEM, claim=CLAIM, vary=INSTANCES, **options):
    plan = {"replications": 10} | ({} if "executor" in options else {"workers": 1})
    return sim.advise(sim.load_text(text, "tandem.yaml"), claim, vary, **plan | options)


@pytest.fixture(scope="module")
def advice():
    return advise()


def test_it_finds_the_least_instances_that_keep_up(advice):
    assert advice.best.changes == BEST
    assert (advice.cost_of(advice.current), advice.cost_of(advice.best)) == pytest.approx((70, 50))
    assert advice.cost_of(advice.runner_up) > 50
    assert "50 instead of 70 per month" in advice.sentences[0]


def test_the_confirmation_uses_another_seed(advice):
    assert advice.best.confirmation.runs == 10 and advice.best.confirmation.seed != 1


def test_tables_and_plot(advice):
    assert len(advice.to_frame()) == len(advice.designs) and "services.db.instances" in advice._repr_html_()
    assert advice.plot().axes[0].get_xlabel() == "cost (per month)"


@pytest.mark.slow
def test_an_executor_gives_the_same_answer(advice):
    with ThreadPoolExecutor(2) as executor:
        assert advise(executor=executor).design_rows() == advice.design_rows()


@pytest.mark.slow
def test_the_command_writes_the_design_and_keeps_comments(tmp_path):
    (tmp_path / "s.yaml").write_text(TANDEM)
    options = ["--vary", INSTANCES, "--replications", "10", "--json", "--set", "run.seed=3"]
    found = json.loads(dsim(str(tmp_path / "s.yaml"), CLAIM, *options, "--out", str(tmp_path / "best.yaml")).stdout)
    best = sim.load(tmp_path / "best.yaml")
    assert found["best"]["changes"] == BEST and "# the front" in best.text
    model = best.resolve("baseline")
    assert [len(service.instances) for service in model.services] == [2, 3, 1] and model.run.seed == 3


def test_an_impossible_claim_has_no_winner():
    found = advise(claim="p99 < 10ms", vary="services.*.instances=3..5")
    assert found.best is None and found.is_complete and found.sentences[0].startswith("No design")


@pytest.mark.slow
def test_a_small_budget_is_kept_and_admitted():
    found = advise(claim="p99 < 10ms", vary="services.*.instances=1..9000", budget=26)
    assert found.runs <= 26 and not found.is_complete and found.sentences[0].startswith("Cannot tell")


def test_ctrl_c_gives_the_best_design_so_far():
    def interrupt(text):
        if text.startswith("confirming"):
            raise KeyboardInterrupt

    found = advise(progress=interrupt)
    assert found.is_interrupted and found.best is None and found.runner_up.changes == BEST


def test_settings_of_equal_cost_are_chosen_by_their_margin():
    text = "run: {duration: 10s}\nservices: {api: {cpu: 1ms, fail: 20%}}\n"
    text += "traffic: {users: {to: api, arrivals: poisson(100/s), retry: {attempts: 2}}}"
    found = advise(text, "errors < 2%", "traffic.users.retry.attempts=[2, 4]")
    assert found.best.changes == {"traffic.users.retry.attempts": "4"}  # 0.2 ** 2 is too much


@pytest.mark.slow
def test_the_design_holds_with_pessimistic_unknowns():
    found = advise(TANDEM + "unknowns: {services.db.cpu: {pessimistic: exponential(35ms)}}")
    assert found.holds_across_unknowns and found.most_plausible.changes == BEST
    assert int(found.best.changes["services.db.instances"]) in (4, 5)


@pytest.mark.slow
def test_a_design_that_collapses_now_and_then_is_rejected():
    from tests.search.test_confirmation import LUCKY

    found = advise(LUCKY, "errors < 0.1%", "services.db.instances=1..6", replications=60)
    assert found.best.changes == {"services.db.instances": "3"}
    assert "rejected" in [design.status for design in found.designs]


@pytest.mark.parametrize(
    "arguments, message",
    [
        ({"vary": []}, "name at least one key"),
        ({"vary": "service.*.instances"}, "matches no key"),
        ({"vary": "services.web.instanzes=1..3"}, "instances"),
        ({"vary": "defaults.calls.balance"}, "needs a range or a list"),
        ({"vary": "services.web.instances=5..2"}, "goes backwards"),
        ({"claim": "p99 > 1s"}, "must limit"),
        ({"claim": "nobody.p99 < 1s"}, "nobody"),
        ({"budget": 5}, "at least 26"),
    ],
)
def test_invalid_input(arguments, message):
    with pytest.raises(DsimError, match=message):
        advise(**arguments)


@pytest.mark.slow
def test_provider_fees_do_not_hide_an_instance():
    found = advise(TANDEM.replace("{core: 10/month}", "{core: 10/month, requests: {psp: 1/1k}}"))
    assert found.best.changes == BEST and found.cost_unit == "per month"
    assert DesignCost(1e6 + 50, 5, 1e6).is_below(DesignCost(0.999e6 + 60, 5, 0.999e6))


def test_repeated_confirmations_share_one_risk(advice):
    assert sum(map(risk_of_attempt, range(1, 50))) == pytest.approx(RISK)
    assert advice.best.confirmation.collapse_probability_high == pytest.approx(1 - risk_of_attempt(1) ** (1 / 10))


ZONE_LOSS = """\
run: {duration: 10s, warmup: 4s}
nodes: {app: {count: 3, zones: [a, b, c], cores: 4}}
services: {api: {nodes: app, instances: 3, cores: 1, cpu: 1ms}}
traffic: {users: {to: api, arrivals: poisson(50/s), timeout: 100ms, retry: {attempts: 2, server: another}}}
failures: {zone: {at: 1s, outage: {zone: c}}}
"""


def test_a_design_cannot_pass_by_avoiding_the_lost_zone(tmp_path):
    """A single instance would be placed in zone a, and never notice the loss of zone c."""
    found = advise(ZONE_LOSS, "errors < 1%", "services.api.instances=1..4")
    assert found.best.changes == {"services.api.instances": "2"}
    found.save(tmp_path / "best.yaml")
    assert sim.load(tmp_path / "best.yaml").resolve("baseline").services[0].instances[0].node == "app-3"


def test_it_explains_that_capacity_does_not_shorten_a_failover():
    found = advise(ZONE_LOSS, "p99 < 50ms", "services.api.instances=1..4")
    assert found.best is None and "until the fault “zone” is detected" in " ".join(found.sentences)


@pytest.mark.slow
def test_after_a_collapse_the_last_confirmation_goes_to_a_safe_design():
    from tests.search.test_confirmation import LUCKY

    found = advise(LUCKY, "errors < 0.1%", "services.db.instances=1..6", replications=60, budget=170)
    assert int(found.best.changes["services.db.instances"]) >= 3
