"""A small scenario, and a stand-in for a notebook whose cells define code for it."""

import linecache
from itertools import count
from textwrap import dedent

import sim

TEXT = """
run: {duration: 10s, warmup: 1s, replications: 2}
services:
  web: {instances: 2, steps: [{call: api}]}
  api: {instances: 3, cpu: exponential(5ms)}
traffic: {users: {to: web, arrivals: poisson(100/s), timeout: 1s, key: uniform(10)}}
"""
BALANCE = "services.web.calls.api.balance"
_cells = count()


def scenario(changes=()):
    return sim.load_text(TEXT, "shop.yaml", changes)


def handled_by(handler):
    return scenario({"services.api.cpu": None, "services.api.endpoints.main.behaviour": handler})


def run(changes=(), **options):
    return sim.run(scenario(changes), **options)


def mean_s(system, **options):
    return sim.run(system, **options).summary()["latency_mean_s"].iloc[0]


def served(results):
    return [results.runs[0].scope("instance", f"api-{n}").total.offered for n in (1, 2, 3)]


class Notebook(dict):
    def __init__(self):
        super().__init__(__name__="__main__", sim=sim)

    def cell(self, source):
        name, source = f"cell{next(_cells)}", dedent(source).lstrip()
        linecache.cache[name] = len(source), None, source.splitlines(True), name
        exec(compile(source, name, "exec"), self)
        return self
