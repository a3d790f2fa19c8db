"""The producer of Kafka, RabbitMQ and SQS. Consumers are in `sim.engine.processes.deliveries`."""

from typing import Any

from sim.core.errors import DsimError
from sim.engine.processes.client_calls import logs_calls
from sim.engine.processes.commands import Command
from sim.engine.processes.host import Life
from sim.engine.processes.keys import key_number
from sim.systems.base import STORES
from sim.systems.data.client import Client, StoreConnection


@logs_calls
class Producer(Client):
    """A producer of a broker. A service receives the messages through `consume`."""

    def __init__(self, life: Life, store: str, kind: str) -> None:
        self._connection = StoreConnection(life, store, STORES[kind], None)

    async def send(self, queue: str, value: Any, key: Any = None) -> None:
        """Publish a copy of a value, and wait for the confirmation. The key selects the partition or the consuming
        shard. Without one, Kafka takes any, and other brokers use the key of the current request.

        Raises: CallError, also if the message is too large.
        """
        if (number := key_number(key)) is None and key is not None:
            raise DsimError(f"send: got the key {key!r:.40}; must be a number, a string or a tuple")
        arguments = (value,) if key is None else (value, key)
        command = Command(queue, (), number, None)  # it lives as long as the message, which has its own copy
        await self._connection.life.call(self._connection.store, queue, (arguments, {}), None, command)
