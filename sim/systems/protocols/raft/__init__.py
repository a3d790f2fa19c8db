"""The elections of the Raft consensus algorithm. Start reading in `raft.py`."""

from sim.systems.protocols.raft.config import RaftConfig
from sim.systems.protocols.raft.hashicorp import HashicorpRaft
from sim.systems.protocols.raft.messages import HardState, Message, Ready
from sim.systems.protocols.raft.raft import Raft

__all__ = ["HardState", "HashicorpRaft", "Message", "Raft", "RaftConfig", "Ready"]
