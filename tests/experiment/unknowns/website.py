"""A web server and a database, with three values that a recording has left unknown."""

from sim.scenario import Scenario, load_text

SYSTEM = """\
run: {duration: 60s, replications: 3}
services:
  web:
    cores: 1
    concurrency: {threads: {workers: 16}}
    steps: [{cpu: exponential(25ms)}, {call: db}]
  db: {cores: 2, cpu: exponential(4ms)}
traffic:
  users: {to: web, arrivals: poisson(30/s), timeout: 5s}
"""
UNKNOWNS = """\
recorded: {rate: 10/s}
unknowns:
  services.db.cores: {pessimistic: 1, optimistic: 8, about: how many cores db has, narrow: its Compose file}
  services.web.cpu_share: {optimistic: 20%, about: whether web is CPU-bound, narrow: its CPU metric}
  services.web.cpu_scale: {pessimistic: 125%, about: how fast web is}
"""
SITE = SYSTEM + UNKNOWNS
"""The core of web saturates at 1 / 31.25 ms = 32/s, at 1 / 25 ms = 40/s, or at 1 / 5 ms = 200/s."""
SLEEPING = """\
run: {duration: 60s, replications: 3}
services: {web: {cores: 1, io: exponential(25ms)}}
traffic: {users: {to: web, arrivals: poisson(10/s)}}
unknowns: {services.web.cpu_share: {pessimistic: 100%, about: whether web is CPU-bound}}
"""
"""Only the pessimistic corner has a limit, at 40/s."""


def site(*overrides: str, more: str = "") -> Scenario:
    """Return the site with these overrides, and with more sections appended to its file."""
    return load_text(SITE + more, "site.yaml", overrides)
