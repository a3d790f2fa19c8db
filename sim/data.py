"""What a `sim.Process` gets: clients of stores, as from `self.redis`, their results and errors, and its resources."""

from sim.engine.processes.deliveries import QueueMessage
from sim.engine.processes.resources import Resource
from sim.systems.data.queues import Producer
from sim.systems.registries.consul.data.client import Consul, ConsulError
from sim.systems.registries.etcd.data.client import Etcd
from sim.systems.registries.etcd.data.locks import EtcdError
from sim.systems.stores.cassandra.data.client import Cassandra
from sim.systems.stores.memcached.data.client import Memcached
from sim.systems.stores.postgres.data.client import Postgres, Transaction
from sim.systems.stores.postgres.data.errors import (
    DatabaseError,
    DeadlockDetected,
    SerializationFailure,
    UniqueViolation,
)
from sim.systems.stores.redis.data.client import Redis
from sim.systems.stores.redis.data.errors import LockError, LockNotOwnedError, ResponseError, WatchError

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
