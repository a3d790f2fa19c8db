"""A key-value store on a small Raft: elections and log replication, without snapshots or membership changes."""

import asyncio
from contextlib import suppress
from functools import cached_property
from typing import NamedTuple

import sim
from sim.workloads import KeyValue


class Entry(NamedTuple):
    term: int
    command: tuple | None = None


class Raft(sim.Process):
    heartbeat_s = 0.05
    election_s = 0.15
    timeout_s = 0.5
    local_reads = False  # faster, but a deposed leader then returns stale values

    async def on_start(self):
        self.term, self.voted_for = self.disk.get("vote", (0, None))
        self.log = [Entry(0), *(self.disk[index] for index in range(1, self.disk.get("length", 1)))]
        self.leader, self.committed = None, 0
        self.data, self._results = {}, {}
        self._changed, self._timer = asyncio.Event(), None
        self._restart_election_timer()

    # Clients ask any member, which forwards to the leader.

    async def read(self, key):
        return await self._forward("read", key, None)

    async def write(self, key, value):
        await self._forward("write", key, value)

    async def _forward(self, *operation):
        if self.leader is None:
            raise sim.CallError("no leader", is_definite=True)
        return await self.call(self.leader, "execute", self.random.getrandbits(48), *operation, timeout=self.timeout_s)

    async def execute(self, command_id, kind, key, value):
        if self.leader != self.name:
            raise sim.CallError("not the leader", is_definite=True)
        if kind == "read" and self.local_reads:
            return self.data.get(key)
        self._put(len(self.log), Entry(self.term, (command_id, kind, key, value)))
        async with asyncio.timeout(self.timeout_s):
            while command_id not in self._results:
                await self._changed.wait()
        return self._results[command_id]

    # Elections

    def _restart_election_timer(self):
        """Also ends a campaign that is under way."""
        if self._timer:
            self._timer.cancel()
        self._timer = asyncio.create_task(self._campaign())

    async def _campaign(self):
        while True:
            await asyncio.sleep(self.election_s * self.random.uniform(1, 2))
            if self.leader != self.name:
                self._see_term(term := self.term + 1)
                await self._vote_for(self.name)
                votes = [self.name]
                for peer in self.peers:
                    self.after(0, self._ask_for_vote, peer, term, votes)

    async def _ask_for_vote(self, peer, term, votes):
        their_term, is_granted = await self.call(peer, "vote", term, self._log_position(), timeout=self.election_s)
        self._see_term(their_term)
        if is_granted and self.term == term:
            votes.append(peer)
            if len(votes) == len(self.members) // 2 + 1:
                self._lead()

    async def vote(self, term, log_position):
        self._see_term(term)
        is_free = term == self.term and self.voted_for in (None, self.sender)
        if is_granted := is_free and log_position >= self._log_position():
            self._restart_election_timer()
            await self._vote_for(self.sender)
        return self.term, is_granted

    async def _vote_for(self, candidate):
        self.voted_for = candidate
        self.disk["vote"] = self.term, candidate
        await self.disk.sync()  # a member that forgets its vote could elect two leaders

    def _see_term(self, term):
        if term > self.term:
            self.term, self.voted_for, self.leader = term, None, None
            self.disk["vote"] = term, None

    def _log_position(self):
        return self.log[-1].term, len(self.log)

    # Replication

    def _lead(self):
        self.leader, self._stored = self.name, dict.fromkeys(self.members, 0)
        self._put(len(self.log), Entry(self.term))  # committing it commits the entries of earlier terms
        for member in self.members:
            self.after(0, self._replicate, member, self.term)

    async def _replicate(self, member, term):
        """Keep one member's disk equal to the leader's log. Its own disk counts like any other."""
        start = len(self.log) - 1
        while self.term == term:
            try:
                start = await self._send_entries(member, term, start)
            except sim.CallError:
                await asyncio.sleep(self.heartbeat_s)
            with suppress(TimeoutError):
                async with asyncio.timeout(self.heartbeat_s):
                    while start == len(self.log):
                        await self._changed.wait()

    async def _send_entries(self, member, term, start):
        """Send the log from `start` on, and return where to go on."""
        end = len(self.log)
        if member == self.name:
            await self.disk.sync()
        else:
            request = term, start, self.log[start - 1].term, self.log[start:], self.committed
            their_term, next_index = await self.call(member, "append", *request, timeout=self.election_s)
            self._see_term(their_term)
            if next_index < end:
                return next_index
        if self.term == term:
            self._stored[member] = end - 1
            on_majority = sorted(self._stored.values())[(len(self.members) - 1) // 2]
            if self.log[on_majority].term == term:
                self._commit(on_majority)
        return end

    async def append(self, term, start, previous_term, entries, committed):
        """Return this member's term, and the index of the next entry that it needs."""
        self._see_term(term)
        if term < self.term:
            return self.term, 0
        self.leader = self.sender
        self._restart_election_timer()
        if start > len(self.log) or self.log[start - 1].term != previous_term:
            return self.term, self.committed + 1
        for index, entry in enumerate(entries, start):
            if index == len(self.log) or self.log[index].term != entry.term:
                self._put(index, entry)
        self._commit(min(committed, start + len(entries) - 1))
        await self.disk.sync()  # the leader counts on these entries
        return self.term, start + len(entries)

    def _put(self, index, entry):
        """Write an entry, and drop all later ones."""
        self.log[index:] = [entry]
        self.disk[index], self.disk["length"] = entry, index + 1
        self._notify()

    def _commit(self, index):
        for entry in self.log[self.committed + 1 : index + 1]:
            if entry.command and entry.command[0] not in self._results:  # a duplicate has no effect
                command_id, kind, key, value = entry.command
                if kind == "write":
                    self.data[key] = value
                self._results[command_id] = self.data.get(key)
            self.committed += 1
            self._notify()

    def _notify(self):
        self._changed.set()
        self._changed.clear()


class RaftClients(KeyValue):
    """The key-value workload, with a check of the members' state after each of their steps."""

    @cached_property
    def leaders(self):
        return {}

    def invariant_one_leader_per_term(self, processes):
        for name, member in processes.items():
            if member.leader == name:
                first = self.leaders.setdefault(member.term, name)
                assert first == name, f"{first} and {name} both lead term {member.term}"
