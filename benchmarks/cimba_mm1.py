"""A second baseline: the same M/M/1 queue in Cimba, a compiled simulation engine (`pip install cimba`). Only the mean
is measured."""

import time

import cimba
from cimba import inputs


class Queue(cimba.Model):
    """One source and one server, which serves requests in order of arrival."""

    requests: cimba.Param[int] = 0
    gap: cimba.Input[float] = inputs.dist.exponential(mean=1 / 0.9)
    work: cimba.Input[float] = inputs.dist.exponential(mean=1.0)
    queue: cimba.Store[float]
    mean_sojourn_s: cimba.Output[float]

    @cimba.process
    def source(self):
        for _ in range(self.requests):
            cimba.hold(self.gap.next())
            self.queue.put(cimba.now())

    @cimba.process
    def server(self):
        total = 0.0
        for _ in range(self.requests):
            arrived = self.queue.get()
            cimba.hold(self.work.next())
            total += cimba.now() - arrived
        self.mean_sojourn_s = total / self.requests


def seconds(requests: int) -> float:
    model = Queue()
    model.requests = requests
    started = time.perf_counter()
    cimba.Experiment(model, replications=1, seed=1).run()
    return time.perf_counter() - started
