"""What a `sim.Process` gets: clients of stores, as from `self.redis`, their results and errors, and its resources."""

from sim.engine._processes.deliveries import QueueMessage
from sim.engine._processes.resources import Resource
from sim.systems._data.queues import Producer
from sim.systems.registries.consul._data.client import Consul, ConsulError
from sim.systems.registries.etcd._data.client import Etcd
from sim.systems.registries.etcd._data.locks import EtcdError
from sim.systems.stores.cassandra._data.client import Cassandra
from sim.systems.stores.memcached._data.client import Memcached
from sim.systems.stores.postgres._data.client import Postgres, Transaction
from sim.systems.stores.postgres._data.errors import (
    DatabaseError,
    DeadlockDetected,
    SerializationFailure,
    UniqueViolation,
)
from sim.systems.stores.redis._data.client import Redis
from sim.systems.stores.redis._data.errors import LockError, LockNotOwnedError, ResponseError, WatchError

__all__ = [
    "Cassandra",
    "Consul",
    "ConsulError",
    "DatabaseError",
    "DeadlockDetected",
    "Etcd",
    "EtcdError",
    "LockError",
    "LockNotOwnedError",
    "Memcached",
    "Postgres",
    "Producer",
    "QueueMessage",
    "Redis",
    "Resource",
    "ResponseError",
    "SerializationFailure",
    "Transaction",
    "UniqueViolation",
    "WatchError",
]
