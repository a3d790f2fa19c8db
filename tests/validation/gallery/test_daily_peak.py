"""An autoscaler saves a third of the instance-hours; a size for the mean fails at noon."""

import pytest

from tests.validation.gallery.gallery import results

pytestmark = pytest.mark.slow


def test_an_autoscaler_saves_the_instances_of_the_night() -> None:
    """At 60 % of use the mean load takes 4 instances: 96 instance-hours, and more for whole instances and the wait of
    5 minutes until one is stopped."""
    ran = results("questions/daily-peak", 2)
    hours = {variant: ran._measured(variant)["instance_hours"].value for variant in ran.variants}
    assert (hours["peak"], hours["mean"]) == (7 * 24, 4 * 24)
    assert 96 < hours["autoscaled"] < 0.75 * hours["peak"]
