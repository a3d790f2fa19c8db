"""In generated systems with one planted change, the largest difference of the breakdown is at that change."""

import pytest
import yaml

import sim
from sim.model.reporting import waits
from tests.experiment.selection.breakdown.plants import NOT_PLANTED, PLANTS, planted_system
from tests.marks import slow_for

SYSTEMS = 100


def largest_difference(seed: int) -> tuple[tuple[str, str], tuple[str, str]]:
    """Return the place and the activity that a system's breakdown puts first, and those of its plant."""
    name, system = planted_system(seed)
    text = yaml.safe_dump(system.before | {"variants": {"before": {}, "after": system.changes}}, sort_keys=False)
    results = sim.run(sim.load_text(text, f"{name}.yaml"), seed=seed, workers=1)
    rows = results.select(**system.selection).breakdown(replay=False).table().query("variant == 'after'")
    first = rows.loc[rows.difference.abs().idxmax()]
    return (first.place, first.activity), (system.place, PLANTS[name][0])


def test_every_activity_has_a_plant() -> None:
    activities = {text for name, text in vars(waits).items() if name.isupper() and isinstance(text, str)}
    assert {activity for activity, _ in PLANTS.values()} == activities - NOT_PLANTED.keys()


SLOW_PLANTS = [
    "narrower_link", "throttled_call", "smaller_receive_window", "smaller_initial_window", "lossy_link",
    "lossy_download", "shorter_accept_queue", "slower_accept", "smaller_database_pool", "fewer_rows",
    "global_etcd_lock",
]  # fmt: skip


@pytest.mark.parametrize("name", slow_for(PLANTS, SLOW_PLANTS))
def test_each_plant_is_found_with_its_activity(name: str) -> None:
    seed = list(PLANTS).index(name)
    found, planted = largest_difference(seed)
    assert found == planted


@pytest.mark.slow
def test_the_place_is_found_in_95_of_100_systems() -> None:
    places = {seed: [place for place, _ in largest_difference(seed)] for seed in range(SYSTEMS)}
    missed = {seed: (found, planted) for seed, (found, planted) in places.items() if found != planted}
    assert len(places) == SYSTEMS and len(missed) <= 5, missed
