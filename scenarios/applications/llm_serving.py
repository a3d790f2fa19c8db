"""An LLM server with continuous batching, chunked prefill, a bounded KV cache and a cache of prefixes.

A step follows `Scheduler.schedule` of vLLM (vllm/v1/core/sched/scheduler.py, commit 00002094): running requests share a
budget of tokens, waiting ones get the rest, and the newest is preempted when the KV cache is full. Unlike vLLM, this
counts tokens instead of blocks, keeps or evicts a prefix as a whole, and keeps nothing else of a preempted request.
"""

import asyncio
from collections import deque
from dataclasses import dataclass, field

import sim


@dataclass(eq=False)
class Job:
    prefix: int
    shared: int  # the tokens of the prefix
    tokens: int  # the prefix, the rest of the prompt, and the output so far
    final_tokens: int
    computed: int = 0
    first_token_s: float | None = None
    done: asyncio.Event = field(default_factory=asyncio.Event)


class LlmEngine(sim.Process):
    # A step takes a fixed time, plus a time for each token that it computes, and for each that it reads from the cache.
    step_s, token_s, context_s = 0.015, 100e-6, 100e-9
    max_running, token_budget, kv_tokens = 128, 2048, 40_000

    async def on_start(self):
        self._waiting, self._running, self._has_work = deque(), [], asyncio.Event()
        self._prefixes = {}  # the tokens of each cached prefix, the least recently used first
        self._kv_cache = self.resource("KV cache", "kv_tokens")
        self._steps = asyncio.create_task(self._run_steps())

    async def generate(self, key, prompt, output, shared=0):
        """Serve a request whose prompt follows the `shared` tokens of its key. Return the time to its first token."""
        shared, prompt, output = round(shared), max(round(prompt), 1), max(round(output), 1)
        if shared + prompt + output > self.kv_tokens:
            raise sim.CallError("too long for the KV cache", is_definite=True)
        job, start_s = Job(key, shared, shared + prompt, shared + prompt + output), self.now
        self._waiting.append(job)
        self._has_work.set()
        await job.done.wait()
        self.record("ttft", job.first_token_s - start_s)
        return job.first_token_s - start_s

    async def _run_steps(self):
        while await self._has_work.wait():
            batch = self._schedule()
            self._kv_cache.report(used := kv_tokens_of(self._running), waiting=len(self._waiting), holders=len(batch))
            self._evict_prefixes(self.kv_tokens - used)
            if not batch:
                self._has_work.clear()
                continue
            # Not self.cpu: the GPU is busy at any load, since batches grow with it, so its utilization tells nothing.
            context = sum(job.computed for job in batch)
            await asyncio.sleep(self.step_s + self.token_s * sum(batch.values()) + self.context_s * context)
            for job, tokens in batch.items():
                self._advance(job, tokens)

    def _schedule(self):
        """Return the number of tokens that the next step computes for each job."""
        may_admit = True
        while kv_tokens_of(self._running) > self.kv_tokens:
            self._waiting.appendleft(preempted := self._running.pop())
            preempted.computed, may_admit = 0, False
        batch, budget = {}, self.token_budget
        for job in self._running:
            batch[job] = min(budget, job.tokens - job.computed)
            budget -= batch[job]
        while may_admit and budget and self._waiting and self._has_room_for(self._waiting[0]):
            self._running.append(job := self._waiting.popleft())
            job.computed = min(self._prefixes.get(job.prefix, 0), job.shared)
            self.record("prefix hit", job.computed > 0)
            batch[job] = min(budget, job.tokens - job.computed)
            budget -= batch[job]
        return batch

    def _has_room_for(self, job):
        return len(self._running) < self.max_running and kv_tokens_of([*self._running, job]) <= self.kv_tokens

    def _advance(self, job, tokens):
        job.computed += tokens
        if job.computed >= job.shared > 0:
            self._prefixes[job.prefix] = max(self._prefixes.pop(job.prefix, 0), job.shared)
        if job.computed == job.tokens:
            job.tokens, job.first_token_s = job.tokens + 1, job.first_token_s or self.now
            if job.tokens == job.final_tokens:
                self._running.remove(job)
                job.done.set()

    def _evict_prefixes(self, free_tokens):
        """Prefixes that no running job uses stay in the free part of the KV cache, as long as they fit."""
        in_use = {job.prefix for job in self._running}
        idle = [prefix for prefix in self._prefixes if prefix not in in_use]
        while sum(self._prefixes[prefix] for prefix in idle) > free_tokens:
            del self._prefixes[idle.pop(0)]


def kv_tokens_of(jobs):
    """Return the tokens that some jobs need in the KV cache. Those with the same prefix share it."""
    return sum(job.tokens - job.shared for job in jobs) + sum({job.prefix: job.shared for job in jobs}.values())


class FirstToken(sim.Measure):
    """The mean time from the arrival of a request at a server to its first token."""

    unit, is_optional = "time", True

    def value(self, requests, run):
        return run.recorded("ttft").mean


class PrefixHits(sim.Measure):
    """The share of the admitted requests whose prefix was cached."""

    unit, better, is_optional = "share", "neither", True

    def value(self, requests, run):
        return run.recorded("prefix hit").mean
