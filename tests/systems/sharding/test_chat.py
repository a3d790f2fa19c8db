"""The ten questions about the chat system can be asked, here at a small scale."""

import math
from pathlib import Path

import pytest

import sim
from sim.experiment.verdicts.judging import judge_all_claims

pytestmark = pytest.mark.slow

FILE = Path(__file__).parents[3] / "benchmarks/scenarios/chat-sharded.yaml"
SMALL = {"run.load": "2%", "traffic.sockets.arrivals.closed.users": 1000, "stores.db.postgres.shards": 4}


@pytest.fixture(scope="module")
def chat():
    return sim.load(FILE, SMALL)


def run_variants(chat, *variants):
    return sim.run(chat, variants=variants, replications=1, workers=1)


@pytest.mark.parametrize("question", range(1, 11))
def test_a_question_gets_measured_answers(chat, question):
    asked = [one for one in chat.expectations if one.claims[0].title.startswith(f"{question}. ")]
    judged = list(judge_all_claims(run_variants(chat, *dict.fromkeys(one.variant for one in asked))))
    assert asked and len(judged) == sum(len(one.claims) for one in asked)
    assert not [one.claim.text for one in judged if math.isnan(one.value.value)]


def test_a_failover_hits_one_shard_and_each_message_reaches_every_gateway(chat):
    (run,) = run_variants(chat, "failover").runs
    failing = {one.call.to.service for one in run.scopes if one.kind == "call" and one.unsuccessful_count}
    assert failing == {"message", "db-s2"}
    messages = run.scope("service", "courier").cohort.offered
    assert run.scope("endpoint", "gateway.deliver").cohort.offered == 6 * messages > 0
    assert run.scope("service", "s3").cohort.offered < run.scope("service", "cdn").cohort.offered / 2
