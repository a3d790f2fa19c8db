"""The elections of the Raft consensus algorithm. Start reading in `raft.py`."""

from sim.systems.protocols.raft.config import Config
from sim.systems.protocols.raft.hashicorp import HashicorpRaft
from sim.systems.protocols.raft.messages import HardState, Message, Ready
from sim.systems.protocols.raft.raft import Entries, Raft

__all__ = ["Config", "Entries", "HardState", "HashicorpRaft", "Message", "Raft", "Ready"]
