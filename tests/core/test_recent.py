"""The cache of values that are derived from large objects."""

from weakref import ref

from sim.core.recent import RecentValues


class Owner:
    """All owners are equal and unhashable, so only their identity tells them apart."""

    def __eq__(self, other: object) -> bool:
        return True

    __hash__ = None  # type: ignore[assignment]


def test_a_value_is_computed_once_for_each_owner_and_key() -> None:
    cache, one, other = RecentValues[str](10), Owner(), Owner()
    assert cache.get(one, "a", lambda: "first") == "first"
    assert cache.get(one, "a", lambda: "second") == "first"
    assert cache.get(one, "b", lambda: "other key") == "other key"
    assert cache.get(other, "a", lambda: "other owner") == "other owner"


def test_the_least_recently_used_values_make_room() -> None:
    cache, owner = RecentValues[str](8, len), Owner()
    for key in ("used", "idle", "used", "new"):
        cache.get(owner, key, key.upper)
    assert cache.get(owner, "used", str) == "USED"
    assert cache.get(owner, "idle", str) == ""


def test_a_value_above_the_capacity_is_returned_but_not_kept() -> None:
    cache, owner = RecentValues[str](3, len), Owner()
    assert cache.get(owner, None, lambda: "large") == "large"
    assert cache.get(owner, None, str) == ""


def test_a_deleted_owner_is_freed_and_leaves_no_value_to_its_successor() -> None:
    cache = RecentValues[int](100)
    for number in range(20):  # CPython reuses the address at once
        owner = Owner()
        assert cache.get(owner, None, number.__index__) == number
        alive = ref(owner)
        del owner
        assert alive() is None
