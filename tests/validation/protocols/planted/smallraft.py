"""Raft with one-way messages, no entry at the start of a term, and optional leader leases."""

import asyncio

import sim
from sim.workloads import KeyValue


class SmallRaft(sim.Process):
    commits_old_terms = False  # figure 8 of the paper
    always_truncates = False  # a late append cuts off newer entries
    counts_old_votes = False
    lease_s = 0.0  # the leader reads locally for this long; followers stay loyal for 0.15 s
    wall_lease = False

    async def on_start(self):
        self.term, self.vote, log = self.disk.get("state", (0, None, ((0, None, None),)))
        self.log, self.commit, self.data = list(log), 0, {}
        self.role, self.leader, self._waiting = "follower", None, {}
        self._time = self.clock.wall if self.wall_lease else self.clock.monotonic
        self._heard, self._timer = self.clock.monotonic(), None
        self._reset()
        self.every(0.05, self._replicate)

    def _reset(self):
        if self._timer:
            self._timer.cancel()
        self._timer = self.after(self.random.uniform(0.15, 0.3), self._campaign)

    async def save(self):
        self.disk["state"] = self.term, self.vote, tuple(self.log)
        await self.disk.sync()

    def _observe(self, term):
        if term > self.term:
            self.term, self.vote, self.role, self.leader, self._waiting = term, None, "follower", None, {}

    async def _campaign(self):
        self._timer = None
        self._reset()
        if self.role != "leader":
            self._observe(self.term + 1)
            self.role, self.vote, self._votes = "candidate", self.name, {self.name}
            request = self.term, (self.log[-1][0], len(self.log))
            await self.save()
            for peer in self.peers:
                self.send(peer, "request_vote", *request)

    async def request_vote(self, term, position):
        if self.lease_s and self.clock.monotonic() - self._heard < 0.15:
            return
        self._observe(term)
        if term == self.term and self.vote in (None, self.sender) and position >= (self.log[-1][0], len(self.log)):
            self.vote = self.sender
            self._reset()
            await self.save()
            self.send(self.sender, "granted", term)

    async def granted(self, term):
        if self.role == "candidate" and (term == self.term or self.counts_old_votes):
            self._votes.add(self.sender)
            if len(self._votes) > len(self.members) // 2:
                self.role, self.leader = "leader", self.name
                self._next, self._match = dict.fromkeys(self.peers, len(self.log)), dict.fromkeys(self.members, 0)
                self._confirmed = dict.fromkeys(self.peers, float("-inf"))
                await self._replicate()

    async def _replicate(self):
        if self.role == "leader":
            term, last = self.term, len(self.log) - 1
            for peer in self.peers:
                at = self._next[peer]
                self.send(peer, "append", term, at, self.log[at - 1][0], self.log[at:], self.commit, self._time())
            await self.save()
            if term == self.term:
                self._match[self.name] = max(last, self._match[self.name])

    async def append(self, term, at, previous_term, entries, commit, sent):
        self._observe(term)
        if term == self.term:
            self.role, self.leader, self._heard = "follower", self.sender, self.clock.monotonic()
            self._reset()
        if term < self.term or at > len(self.log) or self.log[at - 1][0] != previous_term:
            self.send(self.sender, "rejected", self.term, self.commit + 1)
            return
        if self.always_truncates or self.log[at : at + len(entries)] != entries:
            self.log[at:] = entries
        self._apply(min(commit, at + len(entries) - 1))
        await self.save()
        self.send(self.sender, "appended", term, at + len(entries) - 1, sent)

    async def rejected(self, term, at):
        self._observe(term)
        if term == self.term and self.role == "leader":
            self._next[self.sender] = min(at, len(self.log))

    async def appended(self, term, last, sent):
        if term == self.term and self.role == "leader":
            self._confirmed[self.sender] = max(sent, self._confirmed[self.sender])
            self._match[self.sender] = max(last, self._match[self.sender])
            self._next[self.sender] = self._match[self.sender] + 1
            index = sorted(self._match.values())[len(self.members) // 2]
            if self.commits_old_terms or self.log[index][0] == term:
                self._apply(index)

    def _apply(self, commit):
        while self.commit < commit:
            self.commit += 1
            _, key, value = self.log[self.commit]
            if value is not None and all(entry[2] != value for entry in self.log[: self.commit]):
                self.data[key] = value
            if (waiter := self._waiting.pop(self.commit, None)) and not waiter.done():
                waiter.set_result(self.data.get(key))

    async def request(self, key, value):
        if self.role != "leader":
            raise sim.CallError("not the leader")
        if value is None and self.lease_s and self.log[self.commit][0] == self.term:
            confirmed_s = sorted(self._confirmed.values())[len(self.peers) // 2]
            if self._time() < confirmed_s + self.lease_s:
                return self.data.get(key)
        waiter = self._waiting[len(self.log)] = asyncio.get_running_loop().create_future()
        self.log.append((self.term, key, value))
        await self._replicate()
        return await asyncio.wait_for(waiter, 0.5)

    async def _route(self, key, value):
        if self.leader in (None, self.name):
            return await self.request(key, value)
        return await self.call(self.leader, "request", key, value, timeout=0.5)

    async def read(self, key):
        return await self._route(key, None)

    async def write(self, key, value):
        await self._route(key, value)


class RaftRules(KeyValue):
    def invariant_one_leader(self, processes):
        leaders = self.__dict__.setdefault("_leaders", {})
        for name, process in processes.items():
            if process.role == "leader":
                assert leaders.setdefault(process.term, name) == name, f"two leaders in term {process.term}"

    def invariant_commits_stay(self, processes):
        committed = self.__dict__.setdefault("_committed", [])
        for name, process in processes.items():
            own = process.log[: process.commit + 1]
            committed += own[len(committed) :]
            assert own == committed[: len(own)], f"{name} commits another entry at a committed index"

    def invariant_leader_complete(self, processes):
        newest = self.__dict__.setdefault("_newest", [0, [(0, None, None)]])  # a term, and what it has committed
        for name, process in processes.items():
            if process.role == "leader" and process.term >= newest[0]:
                assert process.log[: len(newest[1])] == newest[1], f"the leader {name} lacks a committed entry"
                if process.commit >= len(newest[1]):
                    newest[:] = process.term, process.log[: process.commit + 1]
