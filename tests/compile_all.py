"""Precompile all code that the tests run, or the parts that are named as arguments.

The two parts take about equally long and share few functions, so two processes can compile them side by side.
"""

from __future__ import annotations

import gc
import sys

from sim.engine import prepare
from sim.kernel._clients import entry as clients
from sim.kernel._effects import entry as effects
from sim.kernel.messaging import go_channels, queues
from sim.kernel.replication import log
from sim.kernel.rpc import hooked
from sim.kernel.transport import entry as wire
from sim.kernel.transport import load_reports
from sim.model.balancing.policy import _SPECIALIZED, POLICIES
from sim.model.filters import FILTERS
from sim.model.filters.eviction import EVICTIONS
from sim.model.limits import LIMITS
from sim.model.steps.hooked import STEPS
from sim.systems.stores.cassandra._compiled import entry as cassandra
from sim.systems.stores.kafka import rules as kafka
from sim.systems.stores.postgres import wal
from sim.systems.stores.rabbitmq import rules
from sim.systems.stores.sqs import rules as sqs


def core() -> None:
    prepare()
    wire.TRANSPORT_UNIT.address(wire.handle_transport_operation)
    log.LOG.address(log.handle_raft_log_operation)
    wal.WAL.address(wal.handle_wal_operation)
    load_reports.REPORTS.address(load_reports.handle_load_reports)
    kafka.RULES.address(kafka.handle_kafka_event)


def hooks() -> None:
    queues.QUEUES.address(queues.handle_queue_operation)
    go_channels.GO_CHANNELS.address(go_channels.handle_go_channel_operation)
    rules.RULES.address(rules.handle_rabbitmq_event)
    effects.EFFECTS_UNIT.address(effects.handle_effect_operation)
    clients.CLIENTS_UNIT.address(clients.handle_client_operation)
    cassandra.RULES.address(cassandra.handle_cassandra_operation)
    sqs.RULES.address(sqs.handle_sqs_event)
    for kinds in (POLICIES, _SPECIALIZED, *FILTERS.values(), EVICTIONS, LIMITS, STEPS):
        for kind in kinds.values():
            hooked.compiled_hook_addresses(kind)


PARTS = {"core": core, "hooks": hooks}

if __name__ == "__main__":
    gc.disable()  # a collection after each unit would scan everything that the compiler keeps
    for name in sys.argv[1:] or PARTS:
        PARTS[name]()
