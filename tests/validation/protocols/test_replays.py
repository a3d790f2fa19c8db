"""There is one runtime: whatever the nemesis does to a run, the scenario that it writes gives the same run."""

import os
from collections import Counter

import pytest

import sim
from sim.answer.judgements.claims import claim_lines
from sim.search.counterexamples import exploration, schedules, weights
from sim.search.counterexamples.campaign import Campaign
from tests.validation.protocols.bugs import CORRECT

pytestmark = pytest.mark.slow

RUNS = int(os.environ.get("DSIM_SEEDS", "14"))


def history(trial):
    return [(one.session, str(one), one.called_s, one.returned_s) for _, one in trial.sent]


def test_each_kind_of_fault_replays_exactly(tmp_path, monkeypatch):
    kinds, different = Counter(), []

    def compare(campaign, trial):
        again = campaign._batches.local.runner.run(campaign._planner.resolve(trial.plan), trial.plan)
        kinds.update(trial.kinds)
        if (history(again), again.outcomes) != (history(trial), trial.outcomes):
            different.append((campaign._planner.overrides(trial.plan), set(history(again)) ^ set(history(trial))))

    monkeypatch.setattr(Campaign, "_examine", compare)
    monkeypatch.setattr(exploration, "RUNS_WITH_SOUND_STORES", 0)
    monkeypatch.setattr(weights, "RULE_COUNTS", {3: 1})
    for table in "MACHINE_FAULTS", "MACHINE_FAULTS_WITH_HEARTBEATS":
        monkeypatch.setattr(weights, table, dict.fromkeys(weights.MACHINE_FAULTS, 4))
    for name in "small raft", "two-phase commit", "app: fenced", "app: deduplicated":
        sim.break_(CORRECT[name].load(tmp_path), **CORRECT[name].options, budget=RUNS, workers=1)
    assert not different, (len(different), min(different, key=lambda one: len(str(one))))
    assert kinds.keys() == {*schedules.FAULT_KINDS} - {"rollout"}


def test_the_deduplicating_consumer_outlasts_a_restart_of_its_database(tmp_path):
    case = CORRECT["app: deduplicated"]
    text = case.scenario.replace("crash: books-1", "crash: db-1")
    for scenario, mark in (text, "✓"), (text.replace(", retries: 1000000", ""), "✗"):
        system = case._replace(scenario=scenario).load(tmp_path)
        lines = claim_lines(sim.run(system, variants=["deduplicated"], replications=1, workers=1))
        assert [line[0] for line in lines if "no_lost_messages" in line] == [mark]
