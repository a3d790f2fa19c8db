"""Mutants of the transport code, each of which a worked example must catch.

`NUMBA_DISABLE_JIT=1 python -m tests.validation.worked_examples.mutants` applies them one by one to the interpreted
kernel and runs the example named beside each; the exit status is 1 if one survives.
"""

import signal
import sys

import numpy as np

from tests.validation.reference.kernel_mutants import Mutant, planted
from tests.validation.worked_examples.test_stories import STORIES, happens

MUTANTS = {
    "SYNs are repeated without doubling": (
        Mutant(
            "sim.kernel.transport.packets",
            "retransmission_timeout",
            "packet.tries - rules.linear_dials",
            "0",
        ),
        "tcp-dial-to-a-dead-host",
    ),
    "SYNs double from the first one": (
        Mutant("sim.kernel.transport.packets", "retransmission_timeout", " - rules.linear_dials", ""),
        "loss",
    ),
    "there is no tail loss probe": (
        Mutant("sim.kernel.transport.connection_state", "time_out_packet", " and not is_probe", ""),
        "partition-answers-late",
    ),
    "later segments reveal no loss": (
        Mutant("sim.kernel.transport.streams", "trigger_fast_retransmit", "and other.waits", "and False"),
        "tcp-a-lost-answer-holds-up-the-next",
    ),
    "RTO does not double": (
        Mutant("sim.kernel.transport.connection_state", "time_out_packet", "min(2.0 * ", "min(1.0 * "),
        "partition-answers-late",
    ),
    "RTO leaves out its lower bound": (
        Mutant("sim.kernel.transport.congestion", "update_rtt", "max(4.0 * ", "min(4.0 * "),
        "partition-answers-late",
    ),
    "messages of an ideal transport are repeated without doubling": (
        Mutant(
            "sim.kernel.transport.packets",
            "retransmission_timeout",
            "rules.resend_least, packet.tries",
            "rules.resend_least, 0",
        ),
        "partition-ideal",
    ),
    "datagrams are sent again": (
        Mutant("sim.kernel.transport.packets", "lose_packet", "kind == codes.UDP or ", ""),
        "partition-udp",
    ),
    "answers overtake each other": (
        Mutant(
            "sim.kernel.transport.streams",
            "receive_data_packet",
            "        packet.here = 1\n",
            "        packet.here = 1\n        deliver_message(S, p)\n",
        ),
        "tcp-a-lost-answer-holds-up-the-next",
    ),
    "a dead host answers": (
        Mutant("sim.kernel.transport.packets", "is_host_down", "S.node[location].down > 0", "False"),
        "crash-of-a-host",
    ),
    "a host that was away knows its connections": (
        Mutant(
            "sim.kernel.transport.streams", "is_server_gone", " or server.silent_deaths != connection.server_silent", ""
        ),
        "crash-of-a-host-and-an-idle-connection",
    ),
    "a host that was away sends on": (
        Mutant(
            "sim.kernel.transport.packets", "has_sender_crashed", "silent_deaths != packet.deaths", "silent_deaths < 0"
        ),
        "crash-of-a-host-loses-its-answer",
    ),
    "a dead process takes connections": (
        Mutant("sim.kernel.transport.listeners", "accept_connection", "if server.down > 0:", "if False:"),
        "tcp-dial-to-a-dead-process-is-refused",
    ),
    "cuts are both ways": (
        Mutant(
            "sim.kernel.transport.packets",
            "impairment_applies",
            "    return (S.side",
            "    if S.side[slot, sender] & RECEIVES and S.side[slot, receiver] & SENDS:\n"
            "        return True\n    return (S.side",
        ),
        "partition-one-way",
    ),
    "a cut spares what is on its way": (
        Mutant(
            "sim.kernel.transport.packets",
            "arrive_at_hop",
            "is_partitioned(S, packet.sender, packet.receiver)",
            "False",
        ),
        "partition-cuts-what-is-on-its-way",
    ),
    "a link that goes down spares what is on it": (
        Mutant("sim.kernel.transport.packets", "arrive_at_hop", "link.cuts != packet.cuts", "False"),
        "link-down",
    ),
    "lost segments are not lost": (
        Mutant("sim.kernel.transport.packets", "lose_segments", "packet.lost += 1", "packet.lost += 0"),
        "loss-on-a-link",
    ),
    "bandwidth is for nothing": (
        Mutant("sim.kernel.transport.packets", "enter_link", "S.link[link].station == NONE", "True"),
        "link-first-come",
    ),
    "windows do not grow": (
        Mutant("sim.kernel.transport.congestion", "grown_window", "min(window + acknowledged, ", "min(window, "),
        "tcp-slow-start",
    ),
    "who waits for a connection that is reset waits on": (
        Mutant(
            "sim.kernel.transport.connections",
            "release_connection",
            "        abort_connection(S, c)\n        dial_for_waiting_attempts(S, pool_row)\n",
            "        abort_connection(S, c)\n",
        ),
        "crash-of-a-process-others-wait-for",
    ),
    "a timed-out request leaves its connection to others": (
        Mutant("sim.kernel.transport.connections", "release_connection", "is_answered or", "True or"),
        "outage",
    ),
    "a client keeps the dials of its earlier life": (
        Mutant("sim.kernel.transport.connections", "empty_after_restart", "pool.client_deaths != deaths", "False"),
        "crash-of-a-client",
    ),
    "probes are not given up": (
        Mutant("sim.kernel.transport.lifetimes", "handle_keep_alive_timer", ">= rules.probes", "> 9 + rules.probes"),
        "tcp-keep-alive",
    ),
}
"""By what is wrong: the mistake, and the story that tells."""


LONGEST_S = 2
"""A story takes a tenth of a second; what runs on for ever is told too."""


def interrupt(*_: object) -> None:
    raise TimeoutError


def is_told(mutant: Mutant, story: str) -> bool:
    [path] = [path for path in STORIES if path.stem == story]
    signal.signal(signal.SIGALRM, interrupt)
    with planted(mutant), np.errstate(all="ignore"):
        signal.alarm(LONGEST_S)
        try:
            return not happens(path)
        except AssertionError, IndexError, ValueError, TimeoutError:
            return True
        finally:
            signal.alarm(0)


def main() -> int:
    unnoticed = 0
    for name, (mutant, story) in MUTANTS.items():
        told = is_told(mutant, story)
        unnoticed += not told
        print(f"{name}: {story if told else 'unnoticed'}", flush=True)
    return 1 if unnoticed else 0


if __name__ == "__main__":
    sys.exit(main())
