"""Build and run small sharded systems."""

import sim
from sim.engine import simulate
from sim.systems.sharding.router import shard_maps


def scenario_of(*steps, db=None, users=None, api=None, **sections):
    """Return a scenario in which `api` runs these steps 200 times a second for 10 s. `db` is a service."""
    services = {"api": {"steps": list(steps)} | (api or {})} | ({"db": db} if db else {})
    traffic = {"users": {"to": "api", "arrivals": "constant(200/s)"} | (users or {})}
    return sim.load({"run": {"duration": "10s", "warmup": "0s"}, "services": services, "traffic": traffic} | sections)


def run_of(*steps, **parts):
    return simulate(scenario_of(*steps, **parts).resolve("baseline"))


def map_of(scenario):
    return shard_maps(scenario.resolve("baseline"))[0]


def calls(run, endpoint="main"):
    """Return the requests that an endpoint of each shard of `db` received."""
    own = (one for one in run.scopes if one.kind == "endpoint" and one.name.startswith("db-s"))
    return [one.total.offered for one in own if one.name.endswith(f".{endpoint}")]


def users(run):
    return run.scope("source", "users")


def failed_share(run):
    return users(run).unsuccessful_count / users(run).cohort.offered


def measures_of(*steps, replications=1, **parts):
    return sim.run(scenario_of(*steps, **parts), replications=replications, workers=1)._measured("baseline")
