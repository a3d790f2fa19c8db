"""The checks of a row fail when they should: an expected failure excuses little, and a relay may lose nothing."""

import pytest

from tests.validation.pairs.checks import accounts_of_run
from tests.validation.pairs.features import load_tree, merged, tree_of
from tests.validation.pairs.healing import FAILS_WITHOUT_FAULTS, NEVER_HEALS, check_healing
from tests.validation.swarm.conservation import edges_and_endpoints


@pytest.mark.parametrize(
    "after_faults, without_faults, expected, is_recorded, error",
    [
        (0.9, 1.0, [], True, ""),
        (0.5, 1.0, [], True, "50% of the last requests succeed"),
        (0.5, 0.5, [], True, "50% without faults"),
        (0.5, 0.5, [], False, ""),
        (0.2, 0.5, [], False, "20% of the last requests succeed"),
        (0.5, 0.5, [FAILS_WITHOUT_FAULTS], True, ""),
        (0.2, 0.5, [FAILS_WITHOUT_FAULTS], True, "20% of the last requests succeed"),
        (0.9, 0.9, [FAILS_WITHOUT_FAULTS], True, "now works without faults"),
        (0.0, 1.0, [NEVER_HEALS], True, ""),
        (0.9, 1.0, [NEVER_HEALS], True, "now heals"),
        (0.2, 0.5, [NEVER_HEALS, FAILS_WITHOUT_FAULTS], True, ""),
        (0.5, 0.5, [NEVER_HEALS, FAILS_WITHOUT_FAULTS], True, "now heals"),
    ],
)
def test_healing(
    after_faults: float, without_faults: float, expected: list[str], is_recorded: bool, error: str
) -> None:
    def final_share(duration: str, has_faults: bool) -> float:
        return after_faults if has_faults else without_faults

    if error:
        with pytest.raises(AssertionError, match=error):
            check_healing(final_share, expected, is_recorded=is_recorded)
    else:
        check_healing(final_share, expected, is_recorded=is_recorded)


def test_a_relay_may_repeat_a_row_but_not_lose_one() -> None:
    tree = merged(tree_of(["step=outbox"]), {"run": {"duration": "6s", "record": "all"}})
    with accounts_of_run(load_tree(tree)) as accounts:
        outcomes = accounts.run.scope("endpoint", "api.relay").total.outcomes
        assert outcomes["ok"] > 0 and not list(edges_and_endpoints(accounts))
        outcomes["ok"] += 1
        assert not list(edges_and_endpoints(accounts))
        outcomes["ok"] -= 2
        assert any(problem.startswith("relay api.relay:") for problem in edges_and_endpoints(accounts))
