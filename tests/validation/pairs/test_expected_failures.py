"""Each reason in `expected_failures.yaml` is tested: its smallest row fails, and works once the cause is removed."""

import re
from functools import partial

import pytest

from tests.marks import slow_for
from tests.validation.pairs.checks import final_success_share
from tests.validation.pairs.features import format_row, merged, tree_of
from tests.validation.pairs.healing import DURATIONS, HEALED_SHARE, NEVER_HEALS, FailureGroup, failure_groups

GROUPS = failure_groups()
SLOW_GROUPS = [group for group in GROUPS if re.search("code=process|store=consul", format_row(group.smallest))]


@pytest.mark.parametrize("group", slow_for(GROUPS, SLOW_GROUPS), ids=lambda group: format_row(group.smallest))
def test_the_smallest_row_fails_but_works_with_the_remedy(group: FailureGroup) -> None:
    tree, needs_faults = tree_of(group.smallest), group.section == NEVER_HEALS
    final_share = partial(final_success_share, duration=DURATIONS[-1])
    normal_share = final_share(tree, has_faults=False) if needs_faults else 1.0
    assert final_share(tree, has_faults=needs_faults) < HEALED_SHARE * normal_share
    assert final_share(merged(tree, group.remedy), has_faults=needs_faults) >= HEALED_SHARE
