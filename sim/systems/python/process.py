"""`sim.Process`: the code of a service in ordinary `async` Python."""

from collections.abc import Mapping
from inspect import iscoroutinefunction, isgeneratorfunction, unwrap
from types import FunctionType
from typing import TYPE_CHECKING, Any, ClassVar

from sim.core.user_code import Extension
from sim.engine.processes.host import Life
from sim.engine.processes.operations import Operations, attributes_of
from sim.kernel.rpc.hooked import HookPlugin
from sim.model import Service
from sim.model.steps.process import PROCESSES
from sim.systems.data.plain import as_command
from sim.systems.data.queues import Producer
from sim.systems.python.base import Simulated, adapter, create
from sim.systems.registries.consul.data.client import Consul
from sim.systems.registries.etcd.data.client import Etcd
from sim.systems.stores.cassandra.data.client import Cassandra
from sim.systems.stores.memcached.data.client import Memcached
from sim.systems.stores.postgres.data.client import Postgres
from sim.systems.stores.redis.data import redis_py  # noqa: F401 (registers the library)

if TYPE_CHECKING:
    from sim.systems.stores.redis.data.client import Redis


class Process(Operations, Simulated, Extension):
    """The code of a service. Each instance gets its own object, and a new one after a crash.

    Its public coroutines are the service's endpoints. asyncio's tasks, timeouts, locks and queues, and the modules
    `time` and `random`, work in simulated time. Pass the class as a service's `process`; a scenario file names it in
    snake case.
    """

    _taken, _required = PROCESSES, "on_start"
    _as_command = staticmethod(as_command)

    def redis(self, store: str, *, decode_responses: bool = True) -> "Redis":
        """Return a client of a Redis store, with the commands of `redis.asyncio`. It returns strings, or else bytes."""
        from sim.systems.stores.redis.data.client import Redis  # redis-py takes long to import

        return Redis(self._life, store, decode_responses)

    def postgres(self, store: str, *, replica: bool = False) -> Postgres:
        """Return a client of a PostgreSQL store. With `replica` it only reads, from the replicas."""
        return Postgres(self._life, store, replica)

    def etcd(self, store: str = "etcd") -> Etcd:
        """Return a client of an etcd store, or of the scenario's registry."""
        return Etcd(self._life, store)

    def consul(self, store: str = "consul") -> Consul:
        """Return a client of a Consul store, or of the scenario's registry."""
        return Consul(self._life, store)

    def cassandra(self, store: str) -> Cassandra:
        """Return a client of a Cassandra store."""
        return Cassandra(self._life, store)

    def memcached(self, store: str) -> Memcached:
        """Return a client of a memcached store."""
        return Memcached(self._life, store)

    def kafka(self, store: str) -> Producer:
        """Return a producer of a Kafka cluster."""
        return Producer(self._life, store, "kafka")

    def rabbitmq(self, store: str) -> Producer:
        """Return a producer of a RabbitMQ broker."""
        return Producer(self._life, store, "rabbitmq")

    def sqs(self, store: str) -> Producer:
        """Return a producer of an SQS store."""
        return Producer(self._life, store, "sqs")

    @classmethod
    def _prepare_hosted_code(cls) -> list[FunctionType]:
        """Before a run: return the user's code that the class does not refer to, such as that of an application."""
        return []

    @classmethod
    def _hosted_packages(cls) -> set[str]:
        """Return the top-level modules that this code imports."""
        return set()

    def _start_hosted_code(self) -> None:
        """Called before `on_start`, which a user's subclass may replace."""

    @classmethod
    def _register(cls, name: str, definition: Any) -> None:
        kind = PROCESSES[name] = adapter(_ProcessKind, name, definition)
        own = [base for base in reversed(cls.__mro__) if base not in Process.__mro__]
        members = {key: member for base in own for key, member in vars(base).items()}
        kind.user_class = cls
        kind.endpoints = tuple(key for key, member in members.items() if _is_endpoint(key, member))


def _is_endpoint(name: str, member: Any) -> bool:
    if name.startswith("_") or name in ("on_start", "on_stop") or not isinstance(member, FunctionType):
        return False
    return iscoroutinefunction(member) or iscoroutinefunction(unwrap(member)) or isgeneratorfunction(member)


class _ProcessKind(HookPlugin):
    noun = "process"
    definition: ClassVar[Any]
    user_class: ClassVar[Any]
    endpoints: ClassVar[tuple[str, ...]]

    @classmethod
    def contradiction(cls, given: Mapping[str, Any]) -> str:
        if not cls.endpoints and cls.user_class.on_start is Operations.on_start:
            return (
                f"{cls.__name__} has no endpoint; write a public coroutine, such as async def main(self), "
                "whose decorators return functions"
            )
        taken = [
            name for name in cls.endpoints if name in Operations.__annotations__ or name in ("call", "send", "cpu")
        ]
        return f"{cls.__name__} has an endpoint {taken[0]}, but sim.Process uses that name; rename it" if taken else ""

    @classmethod
    def create(cls, service: Service, params: Mapping[str, Any], life: Life) -> Any:
        process = create(cls.definition, params, life.network.env, life.name, **attributes_of(life, service))
        process._start_hosted_code()
        return process
