"""The process that runs all nodes. It reads the settings from stdin, and writes its report to the file in argv."""

import json
import os
import pickle
import signal
import sys
import threading
from os import _exit
from pathlib import Path
from time import process_time
from typing import Any, NoReturn

from sim.core.errors import DsimError
from sim.engine.processes.cleanup import AUTOMATIC_COLLECTION
from sim.engine.processes.isolation import BUSY_S
from sim.systems.maelstrom import standard_library
from sim.systems.maelstrom.clients import Clients
from sim.systems.maelstrom.kafka import KafkaClients
from sim.systems.maelstrom.network import Network
from sim.systems.maelstrom.node import Node, package_root
from sim.systems.maelstrom.program import ENDLESS_LOOP, WATCH_PERIOD_S, Program
from sim.systems.maelstrom.services import start_services
from sim.systems.maelstrom.transactions import TransactionClients

BLOCKED_S = 60.0
CLIENTS = {"kafka": KafkaClients, "txn-rw-register": TransactionClients, "txn-list-append": TransactionClients}


def _finish(report: Path, document: dict[str, Any]) -> NoReturn:
    """End the process without running the clean-up code of the nodes, which may wait."""
    report.write_text(json.dumps(document), "utf-8")
    _exit(0)


def _watch(report: Path, network: Network, thread_id: int) -> None:
    """End the process if a node stops simulated time. An exception would not pass a bare `except` or a lock."""
    instant, cpu_s, waited_s = None, 0.0, 0.0
    timer = threading.Lock()  # the other ways to wait are simulated
    while True:
        timer.acquire(timeout=WATCH_PERIOD_S)
        waited_s += WATCH_PERIOD_S
        if (node := Node.running) is None:
            continue
        if instant != (node, network.env.now):
            instant, cpu_s, waited_s = (node, network.env.now), process_time(), 0.0
        elif (is_busy := process_time() - cpu_s > BUSY_S) or waited_s > BLOCKED_S:
            reason = ENDLESS_LOOP if is_busy else f"was blocked for {BLOCKED_S:g} s of real time, for example on a lock"
            _finish(report, {"error": str(node.error_at(reason, sys._current_frames()[thread_id]))})


def _start_webassembly(network: Network) -> list[Program]:
    from sim.systems.maelstrom.wasm.guest import CompiledProgram  # wasmtime is optional
    from sim.systems.maelstrom.wasm.node import WasmNode

    program = CompiledProgram(network.settings.node)
    return [WasmNode(name, network, program) for name in network.settings.node_ids]


def _start_python(report: Path, network: Network) -> list[Program]:
    settings = network.settings
    nodes: list[Program] = [Node(name, network) for name in settings.node_ids]
    threading.Thread(target=_watch, args=(report, network, threading.get_ident()), daemon=True).start()
    sys.argv, sys.dont_write_bytecode = [settings.node, *settings.args], True
    sys.path[:0] = str(Path(settings.node).parent), str(package_root(settings.node))
    os.chdir(report.parent)
    standard_library.install(Path(settings.node))
    AUTOMATIC_COLLECTION.defer(network)
    return nodes


def main(report: Path) -> None:
    signal.signal(signal.SIGINT, signal.SIG_DFL)
    settings = pickle.load(sys.stdin.buffer)
    network, import_path = Network(settings), sys.path.copy()
    start_services(network)
    try:
        nodes = _start_webassembly(network) if settings.is_webassembly else _start_python(report, network)
        clients = CLIENTS.get(settings.workload, Clients)(network, nodes)
        network.env.run(network.env.process(clients.run()))
        sys.path, sys.stderr = import_path, network.log_file  # the checks import more, but none of the node's files
        _finish(report, clients.result().to_json())
    except DsimError as error:
        _finish(report, {"error": str(error)})
    finally:
        sys.stderr = network.log_file


if __name__ == "__main__":
    main(Path(sys.argv[1]))
