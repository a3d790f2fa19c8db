"""`break` finds and shrinks each planted bug, and finds nothing in the correct versions."""

import pytest

import sim
from sim.answer.judgements.claims import claim_lines
from tests.validation.protocols.bugs import BUGS, CORRECT

pytestmark = pytest.mark.slow


@pytest.mark.parametrize("name", BUGS)
def test_a_planted_bug_is_found_shrunk_and_replayed(name, tmp_path):
    [found] = sim.break_(BUGS[name].load(tmp_path), **BUGS[name].options, workers=1).findings
    assert len(found.operations) <= 10
    if found.guarantee is None:
        with pytest.raises(sim.DsimError, match="of simulated time"):
            sim.run(found.scenario, workers=1)
    else:
        lines = claim_lines(sim.run(found.scenario, workers=1))
        assert any(line.startswith(f"✗ {found.guarantee} fails") for line in lines)


@pytest.mark.parametrize("seed", [1, 2, 3])
@pytest.mark.parametrize("name", CORRECT)
def test_the_search_finds_nothing_in_a_correct_version(name, seed, tmp_path):
    result = sim.break_(CORRECT[name].load(tmp_path), **CORRECT[name].options, seed=seed, budget=500, workers=1)
    assert result.is_complete and not result.findings and not result._notes, result
    assert CORRECT[name].options.get("faults") or {"crash", "partition", "pause", "reorder", "drop"} <= {
        *result.fault_kinds
    }
