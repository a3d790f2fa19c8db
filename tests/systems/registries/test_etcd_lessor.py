"""etcd's lessor, rule by rule (`lease/lessor.go` of 3.4 and 3.5)."""

import pytest

from sim.systems.registries.etcd.state import (
    CreateKey,
    DeleteKey,
    GrantLease,
    KeyValueStore,
    Lessor,
    PutKey,
    RevokeLease,
    minimum_ttl_s,
)


def led(*leases: str, ttl_s: float = 10.0) -> Lessor:
    lessor = Lessor(2.0)
    lessor.promote(0.0, 0.0)
    for lease in leases:
        lessor.on_lease_granted(lease, ttl_s, 0.0)
    return lessor


@pytest.mark.parametrize(
    "election_ticks, tick_s, ttl_s", [(10, 0.1, 2.0), (10, 0.5, 8.0), (20, 0.1, 3.0), (5, 0.1, 1.0), (50, 1.0, 75.0)]
)
def test_the_shortest_lease_is_one_and_a_half_elections_in_whole_seconds(
    election_ticks: int, tick_s: float, ttl_s: float
) -> None:
    assert minimum_ttl_s(election_ticks, tick_s) == ttl_s


def test_a_shorter_lease_is_granted_the_shortest() -> None:
    lessor = led("short", ttl_s=1.0)
    assert lessor.ttls_s["short"] == 2.0
    assert lessor.expired_leases(1.9) == []
    assert lessor.expired_leases(2.0) == ["short"]


def test_a_keep_alive_resets_the_ttl() -> None:
    lessor = led("a")
    assert lessor.renew("a", 9.0) == "renewed"
    assert lessor.expired_leases(18.9) == []
    assert lessor.expired_leases(19.0) == ["a"]


def test_an_expired_lease_cannot_be_renewed() -> None:
    """`Renew` of an expired lease waits for its end to be committed."""
    lessor = led("a")
    assert lessor.renew("a", 10.1) == "expired"
    assert lessor.expired_leases(10.2) == ["a"]
    lessor.on_lease_revoked("a")
    assert lessor.renew("a", 10.3) == "not found"


def test_revocation_is_retried_after_three_seconds() -> None:
    lessor = led("a")
    assert [lessor.expired_leases(at_s) for at_s in (10.0, 10.5, 12.9, 13.0, 13.5)] == [["a"], [], [], ["a"], []]


def test_one_expiry_scan_revokes_at_most_half_the_rate_limit() -> None:
    lessor = led(*(f"lease-{number}" for number in range(700)))
    assert len(lessor.expired_leases(10.0)) == 500
    assert len(lessor.expired_leases(10.5)) == 200


def test_only_the_primary_counts_time() -> None:
    lessor = led("a")
    lessor.demote()
    assert lessor.renew("a", 1.0) == "not primary"
    assert lessor.expired_leases(1000.0) == []


def test_a_new_leader_extends_every_lease_by_its_ttl_plus_an_election_timeout() -> None:
    """`Promote(extend)`: the keep-alives were the old leader's alone."""
    lessor = Lessor(2.0)
    lessor.on_lease_granted("a", 10.0, 0.0)
    lessor.promote(1.0, 9.0)
    assert lessor.expired_leases(19.9) == []
    assert lessor.expired_leases(20.0) == ["a"]


def test_revisions() -> None:
    """A write has one revision; a key's create revision is that of the write that made it."""
    store = KeyValueStore()
    store.apply(GrantLease("l", 10.0))
    assert store.revision == 1, "a lease is no key"
    first = store.apply(PutKey("k", "1", "l"))
    second = store.apply(PutKey("k", "2", "l"))
    assert first.key_value is not None and second.key_value is not None
    assert (first.revision, first.key_value.create_revision) == (2, 2)
    assert (second.revision, second.key_value.create_revision) == (3, 2)
    store.apply(DeleteKey("k"))
    third = store.apply(PutKey("k", "3"))
    assert third.key_value is not None and third.key_value.create_revision == 5
    assert store.apply(DeleteKey("nothing")).revision == 5


def test_create_writes_only_absent_keys() -> None:
    store = KeyValueStore()
    store.apply(GrantLease("a", 10.0))
    store.apply(GrantLease("b", 10.0))
    mine = store.apply(CreateKey("lock", "me", "a"))
    theirs = store.apply(CreateKey("lock", "you", "b"))
    assert mine.key_value == theirs.key_value
    assert mine.key_value is not None and mine.key_value.value == "me"


def test_revoking_a_lease_deletes_its_keys_at_once() -> None:
    store = KeyValueStore()
    store.apply(GrantLease("l", 10.0))
    store.apply(PutKey("b", "1", "l"))
    store.apply(PutKey("a", "1", "l"))
    store.apply(PutKey("c", "1"))
    revision = store.revision
    store.apply(RevokeLease("l"))
    assert [found.key for found in store.range("")] == ["c"]
    assert [(event.key, event.revision) for event in store.events_since(revision + 1, "")] == [
        ("a", revision + 1),
        ("b", revision + 1),
    ]
    assert store.apply(PutKey("a", "1", "l")).error == "lease not found"
    assert store.apply(RevokeLease("l")).error == "lease not found"
    assert store.apply(GrantLease("m", 5.0)).error == ""
    assert store.apply(GrantLease("m", 5.0)).error == "lease exists"


def test_a_key_belongs_to_the_lease_of_its_last_write() -> None:
    """A process that came back puts its key under a new lease; the end of the old one does not take it away."""
    store = KeyValueStore()
    store.apply(GrantLease("old", 10.0))
    store.apply(GrantLease("new", 10.0))
    store.apply(PutKey("k", "1", "old"))
    store.apply(PutKey("k", "1", "new"))
    store.apply(RevokeLease("old"))
    assert [found.key for found in store.range("")] == ["k"]
    store.apply(RevokeLease("new"))
    assert store.range("") == ()


def test_a_copy_is_independent() -> None:
    store = KeyValueStore()
    store.apply(GrantLease("l", 10.0))
    store.apply(PutKey("k", "1", "l"))
    other = store.copy()
    store.apply(RevokeLease("l"))
    assert [found.key for found in other.range("")] == ["k"]
    assert other.attached == {"l": {"k"}}
