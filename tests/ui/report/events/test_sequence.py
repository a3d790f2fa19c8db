"""Message sequence charts of a handwritten election."""

import pandas as pd
import pytest
from matplotlib.colors import to_hex
from matplotlib.patches import Rectangle

from sim.core.errors import DsimError
from sim.engine.control.control_messages import MessageRecord
from sim.engine.daemons import RpcResult
from sim.engine.observed.journal import JournalEntry
from sim.systems.protocols.raft.messages import Heartbeat, VoteReply, VoteRequest
from sim.ui.report.events.sequence import ROLES, message_label, sequence
from sim.ui.report.events.space_time import message_kind_label

A, B, C = "etcd-1/raft", "etcd-2/raft", "etcd-10/raft"


def election() -> list[MessageRecord]:
    """etcd-1 leads and dies at 0.5; etcd-2 asks whether it could win, then wins; its words to the dead are lost."""
    beats = [said(0.1 * k, A, to, Heartbeat(A, to, 4, 0)) for k in range(1, 5) for to in (B, C)]
    told = [
        said(1.5, B, A, VoteRequest(B, A, 5, 7, 4, pre=True), lost=True),
        said(1.5, B, C, VoteRequest(B, C, 5, 7, 4, pre=True)),
        said(1.503, C, B, VoteReply(C, B, 5, granted=True, pre=True)),
        said(1.506, B, A, VoteRequest(B, A, 5, 7, 4), lost=True),
        said(1.506, B, C, VoteRequest(B, C, 5, 7, 4)),
        said(1.512, C, B, VoteReply(C, B, 5, granted=True)),
        said(1.515, B, A, Heartbeat(B, A, 5), lost=True),
        said(1.515, B, C, Heartbeat(B, C, 5)),
    ]
    return [*beats, *told]


def said(sent_s: float, sender: str, receiver: str, message: object, lost: bool = False) -> MessageRecord:
    return MessageRecord(sent_s, sender, receiver, message, None if lost else sent_s + 0.002)


CONTROL_LOG = pd.DataFrame([(0.5, "truth", "down", "etcd-1", "")], columns=list(JournalEntry._fields))


def bars(lane: int, **options: object) -> list[str]:
    """Roles of a lane from top to bottom."""
    figure = sequence(election(), control=CONTROL_LOG, **options)  # type: ignore[arg-type]
    (axes,) = figure.axes
    found = [
        bar for bar in axes.patches if isinstance(bar, Rectangle) and round(bar.get_x() + bar.get_width() / 2) == lane
    ]
    names = {to_hex(colour): role for role, colour in ROLES.items()}
    return [names[to_hex(bar.get_facecolor())] for bar in sorted(found, key=lambda bar: float(bar.get_y()))]


def test_lanes_are_in_natural_order_and_change_colour_with_the_role() -> None:
    (axes,) = sequence(election(), control=CONTROL_LOG).axes
    assert [label.get_text() for label in axes.get_xticklabels()] == ["etcd-1", "etcd-2", "etcd-10"]
    assert bars(0) == ["leader", "down"]
    assert bars(1) == ["follower", "precandidate", "candidate", "leader"]
    assert bars(2) == ["follower"]


def test_a_lost_message_ends_in_a_cross() -> None:
    (axes,) = sequence(election(), control=CONTROL_LOG).axes
    assert sum(line.get_marker() == "x" for line in axes.lines) == 3


def test_each_message_says_its_kind_and_term() -> None:
    (axes,) = sequence(election(), leave_out=["Heartbeat"]).axes
    said = [text.get_text() for text in axes.texts if text.get_text()]
    assert said.count("pre-vote request t5") == 2
    assert said.count("vote request t5") == 2
    assert len(said) == 6


def test_message_labels() -> None:
    assert message_kind_label(VoteReply(C, B, 5, granted=False)) == "vote reply: no"
    assert message_kind_label((VoteReply(C, B, 5, granted=True), "gossip")) == "vote reply +1"
    assert message_kind_label(RpcResult("ok", VoteReply(C, B, 5, granted=True))) == "vote reply"
    assert message_kind_label(RpcResult("refused")) == "refused"
    assert message_kind_label("hello") == message_label("hello") == "hello"


def test_an_empty_chart_gets_a_readable_message() -> None:
    with pytest.raises(DsimError, match="has no message in this time range"):
        sequence(election(), from_s=9.0)
