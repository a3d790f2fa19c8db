"""What users are told about effects: errors, timelines, and the price of a recommended retry."""

import pytest

import sim
from sim.core.errors import DsimError
from sim.engine.effects import recorder
from sim.engine.observed.effects import effect_counts, mean_count
from sim.search.confirmation import summarize_confirmation_runs
from tests.answer.printed import lines_of
from tests.validation.effects.designs import SINGLE, block, effect, load, runs_of, service, shipping

RELAY = block("relay", "db", effect("a"))
ROW = {"outbox": "other"}
CHARGE = {"services": {"api": service(effect("charge"), {"fail": "30%"})}}
TWICE = {"retry": {"attempts": 2}}


@pytest.mark.parametrize(
    "step, other, rules, message",
    [
        (effect("charge"), [], {"exactly_once": "chrage"}, "did you mean charge"),
        (effect("a"), [effect("b")], {"exactly_once": "b"}, "no traffic reaches"),
        (effect("a"), [], {"all_or_none": ["a"]}, "two or more different"),
        ({"cpu": "1ms"}, [], {"within": "1s"}, "no step records an effect"),
        ({"undo": "a"}, [], None, "undo: "),
        (ROW, [RELAY], None, "must be in a transaction of db"),
        (block("transaction", "db", ROW), [effect("a")], None, "must be an endpoint whose step"),
        (block("transaction", "db", ROW), [RELAY, effect("a")], None, "only step of its endpoint"),
        ({"call": "other"}, [RELAY], None, "takes no calls"),
        (block("transaction", "other"), [], None, "must be a SQL database"),
        (block("two_phase_commit", None, effect("a"), stores="db"), [], None, "no transaction in db"),
    ],
)
def test_a_mistake_is_named(step: dict, other: list, rules: dict | None, message: str) -> None:
    services = {"api": service(step, {"call": "db.read"})} | ({"other": service(*other)} if other else {})
    with pytest.raises(DsimError, match=message):
        load({"stores": {"db": SINGLE}, "services": services} | ({"effects": rules} if rules else {}))


def test_the_answer_has_a_timeline_and_survives_saving(tmp_path) -> None:
    results = sim.run(load(CHARGE, users=TWICE), replications=2, workers=1, directory=tmp_path / "out")
    loaded = sim.load_results(tmp_path / "out")
    lines, timeline = lines_of(loaded), str(loaded).partition("Timeline of")[2]
    assert timeline.count("records charge") == 2 and "api.main fails" in timeline
    assert lines["Duplicates"] == lines_of(results, "baseline")["Duplicates"]
    assert "duplicated effects" in summarize_confirmation_runs(results, "baseline").sentence


def test_a_fix_that_duplicates_effects_says_so() -> None:
    crashes = {"x": {"crash": "api-1", "mtbf": "constant(1s)", "mttr": "1ms"}}
    tree = {"services": {"api": service(effect("charge"), {"io": "200ms"}, instances=3)}, "failures": crashes}
    tree["design"] = {"only": ["traffic.users.retry"]}  # otherwise a fix without duplicates is preferred
    fix = sim.why(sim.run(load(tree), replications=2, workers=1))["baseline"].fix
    assert "retry" in fix.options and "Price: duplicated effects rise from 0 to" in fix.sentence


def test_an_effect_that_is_still_on_its_way_is_missing_and_pending() -> None:
    runs = runs_of(shipping() | {"failures": {"x": {"crash": ["relay-1", "relay-2"], "at": "5s"}}}, rate=20)
    assert mean_count(runs, "lost") == mean_count(runs, "pending") > 80


def test_a_compensation_that_never_succeeds_leaves_partial_effects() -> None:
    stage = {"steps": [effect("a"), {"fail": "20%"}, effect("b")], "compensate": [{"fail": "100%"}, {"undo": "a"}]}
    tree = {"services": {"api": service({"saga": {"stages": [stage]}})}, "effects": {"all_or_none": ["a", "b"]}}
    (run,) = runs_of(tree, rate=5)
    assert mean_count([run], "partial") == run.scope("source", "users").unsuccessful_count > 0


def test_repeats_that_no_rule_forbids_are_mentioned() -> None:
    results = sim.run(load(CHARGE | {"effects": {"at_least_once": "charge"}}, users=TWICE), replications=2, workers=1)
    line = lines_of(results, "baseline")["Violations"]
    assert line.startswith("none") and "are repeated" in line


def test_counts_by_traffic_class_and_span_add_up() -> None:
    users = {"to": "api", "arrivals": "poisson(100/s)"}
    claims = [{"that": "duplicates > 0", key: "4s"} for key in ("before", "after")]
    (run,) = runs_of(CHARGE | {"traffic": {"calm": users, "eager": users | TWICE}, "expect": claims})
    by_class = [effect_counts(run, [name])[0].duplicated for name in ("calm", "eager")]
    by_span = [effect_counts(run, (), span)[0].duplicated for span in ((0.0, 4.0), (4.0, 10.0))]
    assert by_class == [0, sum(by_span)] and 0 < by_span[0] < by_span[1]


def test_health_checks_have_no_effects() -> None:
    runs = runs_of({"services": {"api": service(effect("a"))}}, users={"health": {"haproxy": {"interval": "10ms"}}})
    assert mean_count(runs, "requests") > 900 and not mean_count(runs)


def test_the_log_grows_up_to_its_limit(monkeypatch) -> None:
    expected = runs_of(CHARGE, rate=3000, users=TWICE)[0].journal
    monkeypatch.setattr(recorder, "FIRST_ENTRIES", 1 << 14)
    assert runs_of(CHARGE, rate=3000, users=TWICE)[0].journal == expected
    monkeypatch.setattr(recorder, "MAX_ENTRIES", 1 << 16)
    with pytest.raises(DsimError, match="the log is full"):
        runs_of(CHARGE, rate=3000, users=TWICE)
