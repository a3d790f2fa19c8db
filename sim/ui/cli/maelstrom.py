"""`dsim maelstrom`: test a Python or Go node for Maelstrom in simulated time."""

from typing import Annotated

import typer
from typer import Argument, Option

from sim.core.errors import DsimError, PluginError
from sim.ui.cli import options
from sim.ui.cli.errors import ExitStatus, exit_status
from sim.ui.cli.output import escape_control_characters, print_json


def maelstrom(
    command: Annotated[
        list[str] | None, Argument(help="The node's .py or .wasm file, and its arguments.", metavar="NODE")
    ] = None,
    *,
    program: Annotated[str | None, Option("--bin", help="Another way to give NODE.", metavar="FILE")] = None,
    workload: Annotated[
        str,
        Option(
            "--workload",
            "-w",
            help="echo, unique-ids, broadcast, g-counter, pn-counter, lin-kv, kafka, txn-rw-register or "
            "txn-list-append.",
            metavar="NAME",
        ),
    ] = "lin-kv",
    node_count: Annotated[int | None, Option(help="The number of nodes; by default 5.", metavar="N")] = None,
    concurrency: Annotated[str, Option(help="The number of clients; 2n means 2 per node.", metavar="N")] = "1n",
    rate: Annotated[float, Option(help="The operations per second of all clients.", metavar="N")] = 5,
    time_limit: Annotated[float, Option(help="The simulated duration of the load.", metavar="SECONDS")] = 60,
    latency: Annotated[float, Option(help="The mean one-way delay between servers.", metavar="MS")] = 0,
    latency_dist: Annotated[str, Option(help="constant, uniform or exponential.", metavar="NAME")] = "constant",
    topology: Annotated[str, Option(help="grid, line, total, tree2, tree3 or tree4.", metavar="NAME")] = "grid",
    nemesis: Annotated[str | None, Option(help="The fault to inject: partition.", metavar="FAULT")] = None,
    nemesis_interval: Annotated[float, Option(help="The mean length of partitions and gaps.", metavar="SECONDS")] = 10,
    availability: Annotated[
        str | None, Option(help="The share of operations that must succeed: total, or 0 to 1.", metavar="SHARE")
    ] = None,
    consistency_models: Annotated[
        str, Option(help="What transactions must satisfy, such as read-committed or serializable.", metavar="MODELS")
    ] = "strict-serializable",
    key_count: Annotated[int, Option(help="For kafka and transactions: the keys in use at a time.", metavar="N")] = 10,
    max_txn_length: Annotated[int, Option(help="The most steps in a transaction.", metavar="N")] = 4,
    max_writes_per_key: Annotated[int, Option(help="The writes after which a key is replaced.", metavar="N")] = 16,
    log_stderr: Annotated[bool, Option("--log-stderr", help="Show what the nodes write to stderr.")] = False,
    log_net_send: Annotated[bool, Option("--log-net-send", help="Show each message when it is sent.")] = False,
    log_net_recv: Annotated[bool, Option("--log-net-recv", help="Show each message when it arrives.")] = False,
    seed: Annotated[int, Option(help="The seed of the random numbers.", metavar="N")] = 1,
    test_count: Annotated[
        int, Option("--test-count", "--seeds", help="Try this many seeds, and stop at one that fails.", metavar="N")
    ] = 1,
    as_json: options.AsJson = False,
) -> None:
    """Test an unmodified Python or Go node for Maelstrom in simulated time.

    The exit status is 1 if the history is invalid, 4 if it is undecided, and 2 if the node crashes or hangs.
    """
    flags = {name: value for name, value in locals().items() if name not in ("command", "program", "as_json")}
    with exit_status() as stage:
        from sim.systems.maelstrom.launch import maelstrom as run_test

        node, *args = _node_command(command or [], program)
        try:
            result = run_test(node, args=args, **flags)
        except PluginError:
            stage.mark_simulation_started()
            raise
        if as_json:
            print_json(result.to_json())
        else:
            print(escape_control_characters(str(result)))
    if not result.valid:
        raise typer.Exit(ExitStatus.UNDECIDED if result.valid is None else ExitStatus.VIOLATED)


def _node_command(words: list[str], program: str | None) -> list[str]:
    """Return the node's file and arguments. Maelstrom's own form, `test --bin FILE`, works too."""
    words = words[1:] if words[:1] == ["test"] else words
    if not (program or words):
        raise DsimError("no node was given; write for example: dsim maelstrom node.py -w echo")
    return [program, *words] if program else words
