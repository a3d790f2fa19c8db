"""A case for every key of the language: values that must make a difference, in a scenario where the key matters.

A case is found by the key's name in the inventory of `test_inert.py`: `RunForm.drain`, `distribution.uniform.low`.
"""

from dataclasses import dataclass

from sim.core.distributions.percentiles import SHARES
from sim.systems.failures import FAULT_FORMS
from sim.systems.failures.form import TargetsForm

PLAIN = """\
scenario: s
run: {duration: 2s, warmup: 400ms, drain: 1s, window: 500ms}
services:
  api: {cpu: exponential(8ms)}
traffic:
  users: {to: api, arrivals: poisson(80/s)}
"""
"""One service on a host of its own."""
SYSTEM = """\
scenario: s
run: {duration: 2s, warmup: 400ms, drain: 1s, window: 500ms}
nodes: {app: {count: 2, zones: [a, b], cores: 2}, far: {count: 2, zones: [b, c], cores: 2}}
network: {same_zone: {latency: 1ms}, across_zones: {latency: 4ms}}
services:
  api:
    nodes: app
    instances: 2
    concurrency: {threads: {workers: 3, queue: 5}}
    steps: [{cpu: exponential(4ms)}, {call: db}]
  db: {nodes: far, instances: 2, io: exponential(20ms), fail: 10%}
traffic:
  users: {to: api, from: {zone: a}, arrivals: poisson(150/s)}
failures:
  app fails: {at: 800ms, crash: app-2, for: 300ms}
"""
"""Two services that call over a network, overloaded, with failures of every kind."""
WITH_PROCESS = SYSTEM.replace("io: exponential(20ms)", "process: busy")
WITH_DIARIST = SYSTEM.replace("io: exponential(20ms)", "process: diarist")
INTERCEPT = "intercept: ask, from: db-1, to: db-2"
SLOWED = SYSTEM.replace("io: exponential(20ms)", "cpu: exponential(20ms)")


def entry(fault: str, text: str = SYSTEM) -> str:
    """The system, with one fault called `x`."""
    head, _, _ = text.rpartition("  app fails")
    return f"{head}  x: {{{fault}}}\n"


ROLLING = entry("rolling_restart: api, every: 500ms, at: 800ms, for: 200ms")
PARTITIONS = (
    "[{zone: a}, {zone: c}]",
    "[{source: users}, [{nodes: far}, {node: app-2}]]",
    "{from: {zone: a}, to: {zone: b}}",
)
ONE_WAY = entry("partition: {from: {zone: a}, to: {zone: b}}, at: 800ms")
SENDERS, RECEIVERS = ("{zone: c}", "{source: users}"), ("{zone: c}", "{node: app-2}")
LINK = entry("link_down: {between: [a, b]}, at: 800ms")
ONE_LINK = entry("link_down: {from: a, to: b}, at: 800ms")
LINKS = ("{between: [a, c]}", "{from: a, to: b}", "[{between: [a, b]}, {between: [b, c]}]")
DISKS = SYSTEM.replace("zones: [b, c], cores: 2", "zones: [b, c], cores: 2, disk: {access: 5ms}")
DISKS = DISKS.replace("io: exponential(20ms), fail: 10%", "steps: [{disk: 4kB}]")
FULL = SYSTEM.replace("fail: 10%", "fail: 10%, memory: {limit: 100MB, base: 20MB, per_request: 1MB}")
CHAOS = "{mix: {crash: 3, pause: 2}, every: exponential(100ms), lasting: exponential(50ms), seed: 7}"
CHAOTIC = SYSTEM[: SYSTEM.index("failures:")] + f"chaos: {CHAOS}\n"
SLOW_LINK = entry("link_slow: {between: [a, b]}, latency_factor: 3, at: 800ms")


COLD = "services.api.start={warm_up: {for: 300ms, speed: 0.1}}"
WRITING = """\
scenario: s
run: {duration: 2s, warmup: 400ms, drain: 1s, window: 500ms}
nodes: {app: {disk: {access: 1ms, throughput: 1MB/s, fsync: exponential(6ms)}}}
services:
  api: {nodes: app, steps: [{disk: {bytes: 2kB, sync: true}}, {disk: 1kB}]}
traffic:
  users: {to: api, arrivals: poisson(60/s)}
"""
DRIFTING = SYSTEM.replace("zones: [a, b], cores: 2}", "zones: [a, b], cores: 2, clock: {drift: 50ppm}}", 1).replace(
    "{call: db}", "{call: db, timeout: 20ms}"
)
HOLDING = SYSTEM.replace("zones: [a, b], cores: 2}", "zones: [a, b], cores: 2, memory: 75MB}", 1).replace(
    "    instances: 2\n    conc", "    instances: 2\n    memory: {limit: 60MB, base: 10MB, per_request: 10MB}\n    conc"
)
CALLING = """\
scenario: s
run: {duration: 2s, warmup: 400ms, drain: 1s, window: 500ms}
services:
  api: {cores: 9, steps: [{call: db}]}
  db: {instances: 4, cpu: exponential(8ms), fail: 20%}
  log: {cpu: exponential(2ms)}
traffic:
  users: {to: api, arrivals: poisson(300/s)}
"""
"""Calls that fail often, to instances that are busy."""
REGIONS = """\
scenario: s
run: {duration: 2s, warmup: 400ms, drain: 1s, window: 500ms}
nodes: {eu: {count: 2, zones: [eu-1, eu-2]}, us: {count: 2, zones: [us-1]}}
network: {regions: {eu: [eu-1, eu-2], us: [us-1]}, across_zones: {latency: 1ms}, across_regions: {latency: 9ms}}
services:
  db: {nodes: [eu, us], instances: 4, io: exponential(8ms)}
  api: {nodes: eu, steps: [{call: db}]}
traffic:
  users: {to: db, from: {region: {eu: 60%, us: 40%}}, arrivals: poisson(100/s)}
  staff: {to: {api: 1, db: 1}, from: {zone: eu-1}, arrivals: poisson(100/s)}
"""
"""Clients and servers that are near to each other, or far."""
SPILLING = """\
scenario: s
run: {duration: 3s, warmup: 1s, drain: 1s, window: 500ms}
nodes: {a: {count: 2, zones: [a]}, b: {count: 2, zones: [b]}, c: {zones: [a]}}
network: {across_zones: {latency: 5ms}}
services:
  db: {nodes: [a, b], instances: 4, io: exponential(8ms)}
  api: {nodes: c, steps: [{call: db, timeout: 90ms}], calls: {db: {health: {haproxy@2.6: {interval: 50ms}}}}}
traffic:
  users: {to: api, arrivals: poisson(300/s)}
failures: {x: {at: 0s, crash: [a-1, a-2, b-1]}}
"""
"""Too few healthy servers, which the client knows."""
WAITING = PLAIN.replace("{cpu", "{concurrency: {threads: {workers: 1}}, limit: priorities, cpu")
HASHING = CALLING.replace("to: api", "to: db, balance: rendezvous_hash")
CROWDED = SYSTEM.replace("poisson(150/s)", "poisson(400/s), priority: {0: 50%, 2: 50%}, deadline: 200ms")
BULKHEAD, WORKERS = "services.api.calls.db.limit={fixed: {concurrent: 2}}", "services.api.concurrency={threads: 8}"
ONE_ADDRESS = "registry={consul: {dns: {udp_answer_limit: 1}}}"
RETRYING = CALLING.replace("{call: db}", "{call: db, retry: {attempts: 4, backoff: {initial: 40ms, max: 100ms}}}")
DRAWING = """\
scenario: s
run: {duration: 2s, warmup: 400ms, drain: 1s, window: 500ms}
services:
  api: {steps: [{call: db, timeout: 10ms, retry: {attempts: 3}}]}
  db: {instances: 2, steps: [STEP, {io: 4ms}]}
traffic:
  users: {to: api, arrivals: poisson(80/s)}
"""
"""A step that is drawn again, or not, when the call is tried again."""
BRANCHING = """\
scenario: s
run: {duration: 2s, warmup: 400ms, drain: 1s, window: 500ms}
services:
  api: {cores: 9, steps: [{parallel: {of: [{call: fast}, {call: slow}]}}, {cpu: 1ms}]}
  fast: {io: exponential(2ms), fail: 20%}
  slow: {cpu: exponential(6ms)}
traffic:
  users: {to: api, arrivals: poisson(120/s)}
"""
DEEP = """\
scenario: s
run: {duration: 2s, warmup: 400ms, drain: 1s, window: 500ms}
services:
  api: {cores: 9, steps: [{choose: [{weight: 70%, steps: [{call: api}]}, {weight: 30%, steps: [{cpu: 1ms}]}]}]}
traffic:
  users: {to: api, arrivals: poisson(50/s)}
"""
VARIED = PLAIN + "variants: {plain: {}, other: {services: {api: {instances: 2}}}}\n"
BEHAVING = """\
scenario: s
run: {duration: 2s, warmup: 400ms, drain: 1s, window: 500ms}
services:
  api: {endpoints: {main: {behaviour: "inert_plugin:call_first", calls: [db]}}}
  db: {io: exponential(8ms)}
traffic:
  users: {to: api, arrivals: poisson(50/s)}
"""
NARROW = SYSTEM.replace("across_zones: {latency: 4ms}", "across_zones: {latency: 4ms, bandwidth: 2Mbps}")
"""Messages of a kilobyte take 4 ms to get on a link between zones."""
LOOKING = BEHAVING.replace("services:", "nodes: {app: {clock: {offset: 1ms}}}\nservices:").replace(
    'api: {endpoints: {main: {behaviour: "inert_plugin:call_first"',
    'api: {nodes: app, endpoints: {main: {behaviour: "inert_plugin:look_first"',
)
PLUGIN = """\
from sim.core.distributions import Parameter
from sim.model.filters import SEND, SHED, Filter, refuse, register
from sim.systems.scaling import Scaler, register as register_scaler

import asyncio
import sim

class Diarist(sim.Process):
    # It feels its timers, the fate of its messages, and what its disk has kept.

    async def main(self):
        self.disk["count"] = self.disk.get("count", 0) + 1
        await asyncio.sleep(0.002 + self.disk["count"] * 1e-5)
        await asyncio.gather(*(self.call(member, name) for member in self.members for name in ("ask", "tell")))

    async def ask(self):
        await self.cpu(0.0001)

    tell = ask

class Sized(sim.Process):
    async def main(self, size=1):
        await self.cpu(0.001 * size)

class Busy(sim.Process):
    async def main(self):
        await self.cpu(0.002)
        if not self.sender:
            await self.call(self.name, "main")

    async def generate(self):
        await self.cpu(0.004)

@register
class Odd(Filter):
    name = "odd"
    client_state = {"asked": "i8"}

    def admit(client):
        client.asked += 1
        return SEND if client.asked % 2 else refuse(SHED)

@register_scaler
class Eager(Scaler):
    name = "eager"
    parameters = {"count": Parameter("integer", "instances", default=3)}
    every_s = 0.1

    def look(self):
        self.scale_to(self.count)

def call_first(request):
    yield request.call("db.main")

def look_first(request):
    yield request.timeout(request.clock.wall() % 0.004)
    yield request.call("db.main")

def count_labels(request):
    yield request.timeout(0.003 * len(request.labels))

def wait_first(request):
    yield request.timeout(0.003)
    yield request.call("db.main")
"""


RELEASED = """\
scenario: s
run: {duration: 100s, warmup: 10s, drain: 1s}
services:
  api: {instances: 2, steps: [{io: exponential(8ms)}], start: {boot: 1s}}
  db: {steps: [{io: exponential(8ms)}]}
traffic:
  users: {to: {api: 60%, db: 40%}, labels: [beta], arrivals: poisson(20/s)}
  others: {to: api, labels: [old], arrivals: poisson(5/s)}
rollouts:
  x: {at: 20s, service: api, change: {steps: [{io: 12ms}, {fail: 30%}]}}
"""
"""A new version that is slow and fails often."""


SET = LOOKING.replace("{app: {clock: {offset: 1ms}}}", "{app: {count: 2}}").replace(
    "{nodes: app,", "{nodes: app, instances: 2,"
)
SET_AT_RANDOM = SET + (
    "failures: {x: {clock_jump: app-1, by: 1500us, mtbf: exponential(300ms), mttr: exponential(200ms)}}\n"
)
SET += "failures: {x: {clock_jump: app-1, by: 1500us, at: 800ms, for: 300ms}}\n"


@dataclass(frozen=True)
class Case:
    """`text` with each of `values` at `key` in turn, and as it is where `as_is`: all of them are told apart.

    `shows` says where: in the numbers of a run, its recorded requests, or what `Scenario` offers by that name.
    `also` are settings that hold for all.
    """

    text: str
    key: str
    values: tuple[str, ...]
    as_is: bool = True
    shows: str = "numbers"
    also: tuple[str, ...] = ()


def case(text: str, key: str, *values: str, as_is: bool = True, shows: str = "numbers", also: str = "") -> Case:
    return Case(text, key, values, as_is, shows, tuple(also.split(";")) if also else ())


def schedule(form: str, fault: str, lasts: str = "null", text: str = SYSTEM) -> dict[str, Case]:
    """`at`, `for` and `repeat` of a fault; `lasts` is another `for` than the two that are tried."""
    on = entry(f"{fault}, at: 800ms, for: 300ms", text)
    return {
        f"{form}.at": case(on, "failures.x.at", "500ms", "1s"),
        f"{form}.for": case(on, "failures.x.for", lasts, "600ms"),
        f"{form}.repeat": case(on, "failures.x.repeat", "850ms", "1s"),
    }


def faults(form: str, fault: str, *others: str, text: str = SYSTEM, lasts: str = "null") -> dict[str, Case]:
    """Whom a fault strikes, with `others` instead, and when; with a shared cause where one of them is a list."""
    kind = next(kind for kind, cls in FAULT_FORMS.items() if cls.__name__ == form)
    at_random = entry(f"{fault}, mtbf: exponential(300ms), mttr: exponential(200ms)", text)
    found = {
        **schedule(form, fault, lasts, text),
        f"{form}.{kind}": case(entry(f"{fault}, at: 800ms, for: 300ms", text), f"failures.x.{kind}", *others),
        f"{form}.mtbf": case(at_random, "failures.x.mtbf", "exponential(400ms)", "200ms"),
        f"{form}.mttr": case(at_random, "failures.x.mttr", "exponential(300ms)", "100ms"),
        f"{form}.outages": case(entry(f"{fault}, outages: outages.csv", text), "failures.x.outages", "later.csv"),
    }
    if issubclass(FAULT_FORMS[kind], TargetsForm):
        several = f"failures.x.{kind}={next(other for other in others if other.startswith('['))}"
        found[f"{form}.common_cause"] = case(at_random, "failures.x.common_cause", "10%", "100%", also=several)
    return found


def ways(form: str, fault: str) -> dict[str, Case]:
    """Between which places messages suffer."""
    on = entry(f"{fault}, at: 800ms, for: 800ms")
    return {
        f"{form}.between": case(on, "failures.x.between", "[{zone: a}, {zone: b}]", "[{nodes: far}, {node: app-1}]"),
        f"{form}.from": case(on, "failures.x.from", "{zone: a}", "{source: users}"),
        f"{form}.to": case(on, "failures.x.to", "{zone: a}", "{source: users}"),
    }


def drawing(step: str) -> Case:
    return case(DRAWING.replace("STEP", step), "services.db.steps.0.draw", "attempt", "request", as_is=False)


def policy(form: str, text: str, place: str, *more: str) -> dict[str, Case]:
    """The keys that every kind of call policy has."""
    bulkhead = f"{place}.limit={{fixed: {{concurrent: 2}}}}"
    return {
        f"{form}.balance": case(text, f"{place}.balance", "random", "least_outstanding", *more),
        f"{form}.balance_by": case(
            text,
            f"{place}.balance_by",
            "connection",
            also=f"{place}.transport=grpc-go@1.60;services.api.instances=3",
        ),
        f"{form}.mirror": case(text, f"{place}.mirror", "{to: api}"),
        f"{form}.timeout": case(text, f"{place}.timeout", "5ms", "15ms"),
        f"{form}.bandwidth": case(text, f"{place}.bandwidth", "1Mbps", "3Mbps"),
        f"{form}.read_timeout": case(text, f"{place}.read_timeout", "5ms", "15ms"),
        f"{form}.total_timeout": case(text, f"{place}.total_timeout", "5ms", "15ms"),
        f"{form}.max_response_size": case(text, f"{place}.max_response_size", "500B"),
        f"{form}.deadline": case(text, f"{place}.deadline", "5ms", "15ms"),
        f"{form}.on_timeout": case(text, f"{place}.on_timeout", "cancel", also=f"{place}.timeout=15ms"),
        f"{form}.retry": case(text, f"{place}.retry", "{attempts: 2}", "{attempts: 3}"),
        f"{form}.hedge": case(text, f"{place}.hedge", "{after: 5ms}", "{after: 9ms}"),
        f"{form}.breaker": case(text, f"{place}.breaker", "{resilience4j: {window: 20, failures: 5%, open_for: 1s}}"),
        f"{form}.limit": case(text, f"{place}.limit", "{fixed: {concurrent: 1}}", "{fixed: {concurrent: 2}}"),
        f"{form}.limit_counts": case(
            text, f"{place}.limit_counts", "calls", also=f"{bulkhead};{place}.retry={{attempts: 3}}"
        ),
        f"{form}.pool_per": case(
            text, f"{place}.pool_per", "process", also=f"{bulkhead};{WORKERS};services.api.threads_per_process=4"
        ),
        f"{form}.edns": case(
            text,
            f"{place}.edns",
            "true",
            also=f"{ONE_ADDRESS};services.api.instances=2;traffic.users.from={{zone: default}}",
        ),
        f"{form}.eject": case(text, f"{place}.eject", "{linkerd: {failures: 1}}"),
        f"{form}.subset": case(text, f"{place}.subset", "{random: {size: 1}}"),
        f"{form}.stick": case(text, f"{place}.stick", "haproxy", also="traffic.users.key=uniform(9)"),
        f"{form}.cache": case(
            text,
            f"{place}.cache",
            "{local: {entries: 5}}",
            "{local: {entries: 20}}",
            also="traffic.users.key=uniform(50)",
        ),
        f"{form}.filters": case(text, f"{place}.filters", "[odd]"),
    }


TEXTS = {
    f"ScenarioForm.{key}": case(PLAIN, key, "Why?", "[Why, not?]", shows="texts")
    for key in ("description", "question", "predict", "look_at")
}
FILE = {
    "ScenarioForm.scenario": case(PLAIN, "scenario", "t", shows="name"),
    "ScenarioForm.title": case(PLAIN, "title", "One", "Two", shows="title"),
    "ScenarioForm.judge_by": case(PLAIN, "judge_by", "p50", "{p50: time of a job}", shows="judged"),
    "ScenarioForm.run": case(PLAIN, "run", "{duration: 1s}", "{duration: 1s, warmup: 0s}"),
    "ScenarioForm.nodes": case(SYSTEM, "nodes", "{app: {count: 2, zones: [a, b]}, far: {}}"),
    "ScenarioForm.network": case(SYSTEM, "network", "null", "{across_zones: {latency: 9ms}}"),
    "ScenarioForm.defaults": case(CALLING, "defaults", "{calls: {timeout: 9ms}}"),
    "ScenarioForm.services": case(PLAIN, "services", "{api: {io: 8ms}}"),
    "ScenarioForm.traffic": case(PLAIN, "traffic", "{users: {to: api, arrivals: constant(9/s)}}"),
    "ScenarioForm.rollouts": case(RELEASED, "rollouts", "null"),
    "RolloutForm.at": case(RELEASED, "rollouts.x.at", "30s", "50s"),
    "RolloutForm.repeat": case(RELEASED, "rollouts.x.repeat", "30s", "50s"),
    "RolloutForm.service": case(RELEASED, "rollouts.x.service", "db"),
    "RolloutForm.change": case(RELEASED, "rollouts.x.change", "{start: {boot: 5s}}", "{steps: [{cpu: 9ms}]}"),
    "RolloutForm.by": case(RELEASED, "rollouts.x.by", "{flagger: {step: 50%, interval: 10s, while: errors < 90%}}"),
    "ScenarioForm.failures": case(SYSTEM, "failures", "null", "{x: {at: 1s, crash: db-1}}"),
}
RUN = {
    "RunForm.duration": case(PLAIN, "run.duration", "1s", "3s"),
    "RunForm.warmup": case(PLAIN, "run.warmup", "0s", "1s"),
    "RunForm.drain": case(PLAIN, "run.drain", "0s", "5ms", also="services.api.cpu=exponential(14ms)"),
    "RunForm.window": case(PLAIN, "run.window", "250ms", "1s"),
    "RunForm.load": case(PLAIN, "run.load", "50%", "150%"),
    "RunForm.seed": case(PLAIN, "run.seed", "2", "3"),
    "RunForm.replications": case(PLAIN, "run.replications", "1", "2", shows="replications"),
    "RunForm.record": case(PLAIN, "run.record", "none", "sample", "all", as_is=False, shows="requests"),
    "RecordForm.sample": case(PLAIN, "run.record", "{sample: 20%}", "{sample: 60%}", as_is=False, shows="requests"),
    "RunForm.max_in_flight": case(PLAIN, "run.max_in_flight", "20", "40", also="services.api.cpu=1s"),
    "RunForm.depth_limit": case(DEEP, "run.depth_limit", "2", "4"),
}
MACHINES = {
    "PoolForm.count": case(SYSTEM, "nodes.app.count", "3"),
    "PoolForm.zones": case(SYSTEM, "nodes.app.zones", "[a, c]", "[b, a]"),
    "PoolForm.first_zone": case(REGIONS, "nodes.eu.first_zone", "eu-2"),
    "PoolForm.cores": case(SYSTEM, "nodes.app.cores", "0.4", "0.6"),
    "PoolForm.reserve": case(REGIONS, "nodes.us.reserve", "true"),
    "PoolForm.clock": case(DRIFTING, "nodes.app.clock", "null", "{drift: 90ppm}"),
    "Clock.drift": case(DRIFTING, "nodes.app.clock.drift", "-50ppm", "100ppm"),
    "Clock.offset": case(LOOKING, "nodes.app.clock.offset", "2ms", "-1.5ms"),
    "PoolForm.memory": case(HOLDING, "nodes.app.memory", "40MB", "50MB"),
    "PoolForm.disk": case(WRITING, "nodes.app.disk", "{fsync: 3ms}", "{access: 2ms, fsync: 3ms}"),
    "PoolForm.speed": case(SYSTEM, "nodes.app.speed", "0.5", "2"),
    "NetworkForm.same_zone": case(SYSTEM, "network.same_zone", "null", "{latency: 9ms}"),
    "NetworkForm.across_zones": case(SYSTEM, "network.across_zones", "null", "{latency: 9ms}"),
    "NetworkForm.same_node": case(
        SYSTEM, "network.same_node", "{latency: 0s}", also="services.db.nodes=app;nodes.far=null"
    ),
    "NetworkForm.between": case(SYSTEM, "network.between", "[{zones: [a, b], latency: 9ms}]"),
    "BetweenForm.latency": case(
        SYSTEM, "network.between", "[{zones: [a, b], latency: 9ms}]", "[{zones: [a, b], latency: 8ms}]"
    ),
    "BetweenForm.zones": case(
        SYSTEM, "network.between", "[{zones: [a, b], latency: 9ms}]", "[{zones: [a, c], latency: 9ms}]"
    ),
    "BetweenForm.from": case(
        SYSTEM, "network.between", "[{from: a, to: b, latency: 9ms}]", "[{from: c, to: b, latency: 9ms}]"
    ),
    "BetweenForm.to": case(
        SYSTEM, "network.between", "[{from: a, to: b, latency: 9ms}]", "[{from: a, to: c, latency: 9ms}]"
    ),
}
FAULTS = {
    **faults("CrashForm", "crash: app-2", "db-1", "[app-2, db-1]", "{node: app-1}", "{instance: api-2}"),
    **faults("PauseForm", "pause: app-2", "db-1", "[app-2, db-1]", "{node: app-1}", "[{instance: db-1}, db-2]"),
    **faults("SlowForm", "slow: app-2, factor: 0.1", "app-1", "[app-2, app-1]", "{node: far-1}", text=SLOWED),
    "SlowForm.factor": case(entry("slow: app-2, factor: 0.1, at: 800ms", SLOWED), "failures.x.factor", "0.5", "0.05"),
    **faults("StressForm", "stress: far-2, cores: 2", "far-1", "[far-1, far-2]", "{node: app-1}", text=SLOWED),
    "StressForm.cores": case(entry("stress: far-2, cores: 2, at: 800ms", SLOWED), "failures.x.cores", "0.5", "0.8"),
    **faults("ErrorsForm", "errors: far-1", "api", "[far-1, app-1]"),
    "ErrorsForm.share": case(entry("errors: api, at: 800ms"), "failures.x.share", "30%"),
    **faults("SlowDiskForm", "slow_disk: far-2, factor: 0.1", "far-1", "[far-1, far-2]", text=DISKS),
    "SlowDiskForm.factor": case(entry("slow_disk: far-2, factor: 0.1, at: 800ms", DISKS), "failures.x.factor", "0.5"),
    **faults("MemoryPressureForm", "bytes: 78MB, memory_pressure: db-2", "db-1", "[db-1, db-2]", text=FULL),
    "MemoryPressureForm.bytes": case(
        entry("memory_pressure: db-2, bytes: 78MB, at: 800ms", FULL), "failures.x.bytes", "70MB", "90MB"
    ),
    "ClockJumpForm.clock_jump": case(SET, "failures.x.clock_jump", "[app-1, app-2]", "app-2"),
    "ClockJumpForm.by": case(SET, "failures.x.by", "-500us", "2500us"),
    "ClockJumpForm.at": case(SET, "failures.x.at", "500ms", "1s"),
    "ClockJumpForm.for": case(SET, "failures.x.for", "null", "600ms"),
    "ClockJumpForm.repeat": case(SET, "failures.x.repeat", "500ms", "1s"),
    "ClockJumpForm.mtbf": case(SET_AT_RANDOM, "failures.x.mtbf", "exponential(400ms)", "200ms"),
    "ClockJumpForm.mttr": case(SET_AT_RANDOM, "failures.x.mttr", "exponential(300ms)", "100ms"),
    "ClockJumpForm.outages": case(
        SET.replace("at: 800ms, for: 300ms", "outages: outages.csv"), "failures.x.outages", "later.csv"
    ),
    "ClockJumpForm.common_cause": case(
        SET_AT_RANDOM, "failures.x.common_cause", "10%", "100%", also="failures.x.clock_jump=[app-1, app-2]"
    ),
    **faults("OutageForm", "outage: {zone: b}", "{zone: a}", "[{zone: b}, {zone: c}]"),
    **faults("RestartForm", "restart: api-1", "db-1", "[api-1, db-1]", "{instance: api-2}", lasts="200ms"),
    **schedule("RollingRestartForm", "rolling_restart: api, every: 500ms", "200ms"),
    "RollingRestartForm.rolling_restart": case(ROLLING, "failures.x.rolling_restart", "db"),
    "RollingRestartForm.every": case(ROLLING, "failures.x.every", "200ms", "300ms"),
    **faults("PartitionForm", "partition: [{zone: a}, {zone: b}]", *PARTITIONS),
    "OneWayForm.from": case(ONE_WAY, "failures.x.partition.from", *SENDERS),
    "OneWayForm.to": case(ONE_WAY, "failures.x.partition.to", *RECEIVERS),
    **faults("DuplicateForm", "duplicate: 50%", "10%", "100%", text=WITH_PROCESS),
    **faults("ReorderForm", "reorder: 50%", "10%", "100%", text=WITH_PROCESS),
    "DuplicateForm.within": case(entry("duplicate: 50%, at: 800ms", WITH_PROCESS), "failures.x.within", "1ms"),
    "ReorderForm.within": case(entry("reorder: 50%, at: 800ms", WITH_PROCESS), "failures.x.within", "1ms"),
    **faults("InterceptForm", INTERCEPT, "tell", text=WITH_DIARIST),
    **{
        f"InterceptForm.{key}": case(
            entry(f"{INTERCEPT}, at: 800ms, for: 300ms", WITH_DIARIST), f"failures.x.{key}", value
        )
        for key, value in {"from": "db-2", "to": "db-1", "fate": "repeat", "reply": "true", "skip": "1"}.items()
    },
    **faults("ClockDriftForm", "clock_drift: db-1, by: 20%", "db-2", "[db-1, db-2]", text=WITH_DIARIST),
    "ClockDriftForm.by": case(entry("clock_drift: db-1, by: 20%, at: 800ms", WITH_DIARIST), "failures.x.by", "-5%"),
    "CrashForm.keeps_unsynced": case(
        entry("crash: db-1, at: 800ms, for: 100ms", WITH_DIARIST), "failures.x.keeps_unsynced", "50%"
    ),
    **faults("LossForm", "loss: 50%", "10%", "100%"),
    **ways("LossForm", "loss: 50%"),
    **faults("LatencyForm", "latency: 5ms", "50ms", "exponential(5ms)"),
    **ways("LatencyForm", "latency: 5ms"),
    **faults("LinkDownForm", "link_down: {between: [a, b]}", *LINKS),
    "LinkNameForm.between": case(LINK, "failures.x.link_down.between", "[b, c]", "[a, c]"),
    "LinkNameForm.from": case(ONE_LINK, "failures.x.link_down.from", "b", "c"),
    "LinkNameForm.to": case(ONE_LINK, "failures.x.link_down.to", "c", "a"),
    **faults("LinkSlowForm", "latency_factor: 3, link_slow: {between: [a, b]}", *LINKS),
    "ScenarioForm.chaos": case(SYSTEM, "chaos", CHAOS, also="failures=null"),
    "ChaosForm.mix": case(CHAOTIC, "chaos.mix", "fail_stop", "{crash: 3, pause: 1}", "{crash: 1, pause: 1}"),
    "ChaosForm.every": case(CHAOTIC, "chaos.every", "exponential(150ms)", "200ms"),
    "ChaosForm.lasting": case(CHAOTIC, "chaos.lasting", "exponential(60ms)", "200ms"),
    "ChaosForm.seed": case(CHAOTIC, "chaos.seed", "8", "9"),
    "ChaosForm.targets": case(CHAOTIC, "chaos.targets", "{zone: b}", "[{zone: c}, {node: app-1}]"),
    "LinkSlowForm.latency_factor": case(SLOW_LINK, "failures.x.latency_factor", "2", "4"),
    "LinkSlowForm.bandwidth_factor": case(
        SLOW_LINK,
        "failures.x.bandwidth_factor",
        "0.1",
        "0.5",
        also="network.across_zones={latency: 4ms, bandwidth: 10Mbps}",
    ),
}
SERVICES = {
    "ServiceForm.nodes": case(
        SYSTEM,
        "services.db.nodes",
        "app",
        "[app, far]",
        "null",
        also="services.api.nodes=[app, far];services.db.instances=3",
    ),
    "ServiceForm.zone": case(
        SYSTEM, "services.db.zone", "a", "b", also="services.db.nodes=null;services.api.nodes=[app, far]"
    ),
    "ServiceForm.instances": case(SYSTEM, "services.api.instances", "1", "3", also="failures=null"),
    "ServiceForm.spare": case(
        SYSTEM, "services.api.spare", "1", "2", as_is=False, also="services.api.autoscale={eager: {count: 4}}"
    ),
    "ServiceForm.autoscale": case(
        SYSTEM, "services.api.autoscale", "eager", "{eager: {count: 4}}", as_is=False, also="services.api.spare=2"
    ),
    "ServiceForm.slowdown": case(
        SYSTEM,
        "services.api.slowdown",
        "[{requests: 4, times: 3}]",
        "[{requests: 2, times: 1}, {requests: 4, times: 3}]",
    ),
    "ServiceForm.cores": case(SYSTEM, "services.api.cores", "0.4", "0.5"),
    "Cgroup.limit": case(SYSTEM, "services.api.cores.limit", "200m", "300m"),
    "Cgroup.period": case(SYSTEM, "services.api.cores.period", "10ms", "50ms", also="services.api.cores.limit=200m"),
    "Cgroup.request": case(
        entry("stress: app-1, cores: 2, at: 0s", SYSTEM), "services.api.cores.request", "100m", "300m"
    ),
    "ServiceForm.scheduler": case(SYSTEM, "services.api.scheduler", "cpython", "{slice: 1ms, at_once: 1}"),
    "Scheduler.slice": case(
        SYSTEM, "services.api.scheduler.slice", "1ms", "2ms", also="services.api.scheduler.at_once=1"
    ),
    "Scheduler.at_once": case(SYSTEM, "services.api.scheduler.at_once", "1", "2"),
    "ServiceForm.concurrency": case(SYSTEM, "services.api.concurrency", "goroutines", "event_loop"),
    "Threads.workers": case(SYSTEM, "services.api.concurrency.threads.workers", "2", "4"),
    "Threads.queue": case(SYSTEM, "services.api.concurrency.threads.queue", "null", "0", "2"),
    "ServiceForm.limit": case(CROWDED, "services.api.limit", "codel"),
    "ServiceForm.endpoints": case(
        PLAIN, "services.api", "{endpoints: {a: [{cpu: 1ms}]}}", "{endpoints: {a: [{io: 2ms}]}}"
    ),
    "ServiceForm.steps": case(PLAIN, "services.api", "{steps: [{cpu: 1ms}]}", "{steps: [{io: 2ms}]}"),
    "ServiceForm.cpu": case(PLAIN, "services.api.cpu", "exponential(4ms)", "8ms"),
    "ServiceForm.io": case(PLAIN, "services.api.io", "1ms", "exponential(1ms)"),
    "ServiceForm.speed_variation": case(PLAIN, "services.api.speed_variation", "{cv: 0.1}", "{cv: 0.5}"),
    "SpeedVariation.cv": case(PLAIN, "services.api.speed_variation.cv", "0.1", "0.5"),
    "SpeedVariation.over": case(PLAIN, "services.api.speed_variation.over", "200ms", "1s"),
    "ServiceForm.core_contention": case(
        PLAIN, "services.api.core_contention", "{each: 0.1}", "{each: 0.3}", also="services.api.cores=4"
    ),
    "CoreContention.each": case(PLAIN, "services.api.core_contention.each", "0.1", "0.3", also="services.api.cores=4"),
    "CoreContention.above": case(PLAIN, "services.api.core_contention.above", "1", "2", also="services.api.cores=4"),
    "CoreContention.single_core": case(
        PLAIN, "services.api.core_contention.single_core", "0.9", "0.8", also="services.api.cores=1"
    ),
    "ServiceForm.cpu_wait": case(PLAIN, "services.api.cpu_wait", "10%", "50%", also="services.api.cores=2"),
    "ServiceForm.cpu_scale": case(PLAIN, "services.api.cpu_scale", "50%", "150%"),
    "ServiceForm.io_scale": case(PLAIN, "services.api.io_scale", "50%", "150%", also="services.api.io=1ms"),
    "ServiceForm.cpu_share": case(PLAIN, "services.api.cpu_share", "0%", "60%", also="services.api.cores=0.5"),
    "ServiceForm.message_cpu": case(PLAIN.replace("{cpu:", "{process: busy, cpu:"), "services.api.message_cpu", "1ms"),
    "TrafficForm.workload": case(
        PLAIN.replace("{cpu:", "{process: busy, cpu:"), "traffic.users.workload", "unique_ids"
    ),
    "TrafficForm.fields": case(
        PLAIN.replace("{cpu:", "{process: sized, cpu:"), "traffic.users.fields", "{size: 2}", "{size: exponential(2)}"
    ),
    "ServiceForm.process": case(PLAIN, "services.api.process", "busy"),
    "CoroutineForm.coroutine": case(
        PLAIN.replace("cpu: exponential(8ms)", "process: busy, steps: [{coroutine: self}]"),
        "services.api.steps.0.coroutine",
        "generate",
    ),
    "ServiceForm.fail": case(PLAIN, "services.api.fail", "10%", "50%"),
    "ServiceForm.memory": case(
        HOLDING, "services.api.memory", "{limit: 40MB, per_request: 12MB}", "{per_request: 30MB}"
    ),
    "Memory.limit": case(HOLDING, "services.api.memory.limit", "40MB", "50MB", "null"),
    "Memory.base": case(HOLDING, "services.api.memory.base", "20MB", "30MB", "null"),
    "Memory.per_request": case(HOLDING, "services.api.memory.per_request", "15MB", "20MB", "null"),
    "ServiceForm.start": case(SYSTEM, "services.api.start", "{boot: 200ms}", "{warm_up: {for: 300ms, speed: 0.1}}"),
    "Start.boot": case(SYSTEM, "services.api.start.boot", "100ms", "exponential(200ms)", as_is=False),
    "Start.warm_up": case(
        SYSTEM, "services.api.start", "{boot: 100ms}", "{boot: 100ms, warm_up: {for: 300ms, speed: 0.1}}"
    ),
    "Start.boot_cpu": case(SYSTEM, "services.api.start.boot_cpu", "100ms", "exponential(200ms)", as_is=False),
    "Start.boot_threads": case(
        SYSTEM, "services.api.start.boot_threads", "1", "2", also="services.api.start={boot_cpu: 300ms}", as_is=False
    ),
    "WarmUp.requests": case(SYSTEM, "services.api.start.warm_up.requests", "20", "500", also=COLD),
    "WarmUp.for": case(SYSTEM, "services.api.start.warm_up.for", "100ms", "600ms", also=COLD),
    "WarmUp.speed": case(SYSTEM, "services.api.start.warm_up.speed", "0.2", "0.05", also=COLD),
    "ServiceForm.calls": case(
        CALLING, "services.api.calls", "{default: {timeout: 9ms}}", "{db: {timeout: 8ms}}", "{db.main: {timeout: 7ms}}"
    ),
    "DefaultsForm.calls": case(CALLING, "defaults.calls", "{timeout: 9ms}", "{retry: {attempts: 2}}"),
    **policy("CallPolicyForm", CALLING, "services.api.calls.db", "round_robin", "power_of_two")
    | {"CallPolicyForm.balance": case(CALLING, "services.api.calls.db.balance", "random", "round_robin", as_is=False)},
    "MirrorForm.to": case(CALLING, "traffic.users.mirror.to", "api", "db", as_is=False),
    "MirrorForm.share": case(
        CALLING, "traffic.users.mirror.share", "10%", "50%", as_is=False, also="traffic.users.mirror.to=api"
    ),
    "Retry.attempts": case(RETRYING, "services.api.steps.0.retry.attempts", "2", "3"),
    "Retry.retry_after": case(
        RETRYING,
        "services.api.steps.0.retry.retry_after",
        "true",
        also="services.db.limit={fixed_window: {requests: 5, per: 1s}}",
    ),
    "Retry.on": case(RETRYING, "services.api.steps.0.retry.on", "[timeout]"),
    "Retry.server": case(
        DRAWING.replace("STEP", "{fail: 60%}").replace("attempts: 3", "attempts: 5"),
        "services.api.steps.0.retry.server",
        "another",
        "untried",
        "once",
        "same",
    ),
    "ServiceForm.profile": case(SYSTEM, "services.api.profile", "caddy", "grpc-python"),
    "TrafficForm.profile": case(SYSTEM, "traffic.users.profile", "grpc-go", "caddy"),
    "ServiceForm.when_caller_leaves": case(
        SYSTEM, "services.api.when_caller_leaves", "skip_queued", "stop", also="traffic.users.timeout=25ms"
    ),
    "Retry.initial": case(RETRYING, "services.api.steps.0.retry.backoff.initial", "4ms", "80ms"),
    "Retry.factor": case(
        RETRYING,
        "services.api.steps.0.retry.backoff.factor",
        "1",
        "3",
        also="services.api.steps.0.retry.backoff.max=1s",
    ),
    "Retry.max": case(RETRYING, "services.api.steps.0.retry.backoff.max", "50ms", "60ms"),
    "Retry.cap": case(RETRYING, "services.api.steps.0.retry.backoff.cap", "after_jitter"),
    "ServiceForm.threads_per_process": case(
        CALLING,
        "services.api.threads_per_process",
        "4",
        "1",
        also=f"{BULKHEAD};{WORKERS};services.api.calls.db.pool_per=process",
    ),
    "Retry.jitter": case(RETRYING, "services.api.steps.0.retry.backoff.jitter", "full", "equal", "none", as_is=False),
    "FromForm.zone": case(SYSTEM, "traffic.users.from.zone", "b", "c"),
    "FromForm.region": case(REGIONS, "traffic.users.from.region", "us", "{eu: 90%, us: 10%}"),
    "CallPolicyForm.locality": case(REGIONS, "services.api.calls.db.locality", "envoy"),
    "CallForm.locality": case(REGIONS, "services.api.steps.0.locality", "envoy"),
    "TrafficForm.locality": case(REGIONS, "traffic.staff.locality", "envoy"),
    "SloForm.latency": case(PLAIN, "traffic.users.slo.latency", "5ms", "20ms"),
    "SloForm.availability": case(PLAIN, "traffic.users.slo.availability", "90%", "99.9%", shows="availability"),
    "TrafficForm.to": case(CALLING, "traffic.users.to", "db", "{db: 50%, api: 50%}", "{db: 1, api: 3}"),
    "TrafficForm.arrivals": case(PLAIN, "traffic.users.arrivals", "constant(80/s)", "poisson(90/s)"),
    "TrafficForm.key": case(HASHING, "traffic.users.key", "uniform(5)", "zipf(5)"),
    "TrafficForm.priority": case(WAITING, "traffic.users.priority", "{0: 50%, 2: 50%}", "{0: 90%, 2: 10%}"),
    "TrafficForm.labels": case(
        PLAIN,
        "traffic.users.labels",
        "[beta]",
        "[beta, mobile]",
        as_is=False,
        also="services.api={endpoints: {main: {behaviour: 'inert_plugin:count_labels'}}}",
    ),
    "TrafficForm.from": case(SYSTEM, "traffic.users.from", "null", "{zone: c}"),
    "TrafficForm.slo": case(PLAIN, "traffic.users.slo", "{latency: 5ms}", "{latency: 9ms}"),
    # Each client of a traffic class is one process, so `pool_per` gets a note.
    **{
        key: one
        for key, one in policy("TrafficForm", CALLING, "traffic.users").items()
        if not key.endswith(".pool_per")
    }
    | {
        "TrafficForm.balance": case(CALLING, "traffic.users.balance", "random", also="traffic.users.to=db"),
        "TrafficForm.subset": case(CALLING, "traffic.users.subset", "{random: {size: 1}}", also="traffic.users.to=db"),
        "TrafficForm.stick": case(
            CALLING, "traffic.users.stick", "haproxy", also="traffic.users.to=db;traffic.users.key=uniform(9)"
        ),
    },
}
STEPS = {
    "DiskStepForm.disk": case(WRITING, "services.api.steps.1.disk", "sync", "9kB"),
    "DiskStepForm.draw": case(
        DRAWING.replace("STEP", "{disk: sync}").replace(
            "services:", "nodes: {app: {disk: {fsync: exponential(8ms)}}}\nservices:"
        ),
        "services.db.steps.0.draw",
        "attempt",
        "request",
        as_is=False,
        also="services.db.nodes=app",
    ),
    "OperationForm.bytes": case(WRITING, "services.api.steps.0.disk.bytes", "1kB", "9kB"),
    "OperationForm.sync": case(
        WRITING, "services.api.steps.0.disk.sync", "false", also="services.api.steps.1={disk: sync}"
    ),
    "Disk.access": case(WRITING, "nodes.app.disk.access", "2ms", "exponential(1ms)", "null"),
    "Disk.throughput": case(WRITING, "nodes.app.disk.throughput", "2MB/s", "500kB/s", "null"),
    "Disk.iops": case(WRITING, "nodes.app.disk.iops", "100", "300"),
    "Disk.fsync": case(WRITING, "nodes.app.disk.fsync", "4ms", "exponential(8ms)"),
    "CpuForm.cpu": case(BRANCHING, "services.api.steps.1.cpu", "2ms", "exponential(1ms)"),
    "CpuForm.draw": drawing("{cpu: exponential(8ms)}"),
    "IoForm.io": case(BRANCHING, "services.api.steps.1", "{io: 2ms}", "{io: 3ms}"),
    "IoForm.draw": drawing("{io: exponential(8ms)}"),
    "FailForm.fail": case(BRANCHING, "services.api.steps.1", "{fail: 20%}", "{fail: 30%}"),
    "FailForm.draw": drawing("{fail: 40%}"),
    "CallForm.call": case(CALLING, "services.api.steps.0.call", "log"),
    "CallForm.optional": case(CALLING, "services.api.steps.0.optional", "true"),
    **policy("CallForm", CALLING, "services.api.steps.0"),
    "ChooseForm.choose": case(DEEP, "services.api.steps.0.choose", "[{weight: 1, steps: [{io: 1ms}]}]"),
    "ChooseForm.draw": drawing("{choose: [{weight: 50%, steps: [{io: 9ms}]}, {weight: 50%, steps: []}]}"),
    "OptionForm.weight": case(
        DEEP,
        "services.api.steps.0.choose.0.weight",
        "1",
        "2",
        as_is=False,
        also="services.api.steps.0.choose.1.weight=5",
    ),
    "OptionForm.steps": case(DEEP, "services.api.steps.0.choose.1.steps", "[]", "[{cpu: 2ms}]"),
    "RepeatForm.repeat": case(BRANCHING, "services.api.steps.1", "{repeat: {times: 2, steps: [{cpu: 2ms}]}}"),
    "TurnsForm.times": case(
        BRANCHING, "services.api.steps.1", *(f"{{repeat: {{times: {n}, steps: [{{cpu: 2ms}}]}}}}" for n in (1, 2, 3))
    ),
    "TurnsForm.steps": case(
        BRANCHING, "services.api.steps.1", *(f"{{repeat: {{times: 2, steps: [{{cpu: {n}ms}}]}}}}" for n in (1, 2, 3))
    ),
    "ParallelForm.parallel": case(
        BRANCHING, "services.api.steps.0.parallel", "[{call: fast}]", "[[{call: fast}, {call: slow}]]"
    ),
    "ParallelForm.optional": case(BRANCHING, "services.api.steps.0.optional", "true"),
    "BranchingForm.of": case(BRANCHING, "services.api.steps.0.parallel.of", "[{call: fast}]", "[{call: slow}]"),
    "BranchingForm.times": case(BRANCHING, "services.api.steps.0.parallel.times", "2", "3"),
    "BranchingForm.need": case(BRANCHING, "services.api.steps.0.parallel.need", "1"),
    "BranchingForm.rest": case(BRANCHING, "services.api.steps.0.parallel.rest", "cancel", "continue", as_is=False),
    "BehaviourForm.behaviour": case(BEHAVING, "services.api.endpoints.main.behaviour", "inert_plugin:wait_first"),
    "BehaviourForm.calls": case(BEHAVING, "services.api.endpoints.main.calls", "[{call: db, timeout: 5ms}]"),
}
SIZED = "{endpoints: {main: {steps: [{io: exponential(20ms)}], %s}}, nodes: far, instances: 2}"
TALKING = BEHAVING.replace("services:", "network: {same_zone: {latency: 1ms, bandwidth: 1Mbps}}\nservices:").replace(
    "to: api", "to: api, from: {zone: default}"
)
MESSAGES = {
    **{f"ServiceForm.{key}": case(NARROW, f"services.db.{key}", "5kB", "2KiB") for key in ("request", "response")},
    "ServiceForm.streams_uploads": case(
        NARROW,
        "services.api.streams_uploads",
        "true",
        also="services.api.forwards_sizes=true;services.db.request=5kB;traffic.users.bandwidth=2Mbps",
    ),
    "ServiceForm.proxy_buffer": case(
        NARROW,
        "services.api.proxy_buffer",
        "2kB",
        also="services.api.forwards_sizes=true;services.db.response=30kB;traffic.users.bandwidth=2Mbps",
    ),
    "ServiceForm.forwards_sizes": case(
        NARROW, "services.api.forwards_sizes", "true", also="services.db.response=5kB;traffic.users.bandwidth=2Mbps"
    ),
    **{
        f"EndpointForm.{key}": case(NARROW, "services.db", SIZED % f"{key}: 5kB", SIZED % f"{key}: 100B")
        for key in ("request", "response")
    },
    "EndpointForm.steps": case(
        PLAIN, "services.api", *(f"{{endpoints: {{a: {{steps: [{{cpu: {n}ms}}]}}}}}}" for n in (1, 2))
    ),
    **{
        f"BehaviourForm.{key}": case(TALKING, f"services.api.endpoints.main.{key}", "3kB", "100B")
        for key in ("request", "response")
    },
}
FORM_CASES = TEXTS | FILE | RUN | MACHINES | FAULTS | SERVICES | STEPS | MESSAGES

OTHER_PERCENTILES = {f"p{share:g}": "4ms" if share < 50 else "6ms" if share < 99 else "10ms" for share in SHARES}
LAWS: dict[str, tuple[tuple[dict[str, str], dict[str, str]], ...]] = {
    "constant": (({"value": "5ms"}, {"value": "6ms"}),),
    "exponential": (({"mean": "5ms"}, {"mean": "6ms"}),),
    "uniform": (({"low": "1ms", "high": "9ms"}, {"low": "2ms", "high": "8ms"}),),
    "normal": (({"mean": "5ms", "sd": "1ms"}, {"mean": "6ms", "sd": "2ms"}),),
    "lognormal": (({"mean": "5ms", "cv": "0.5"}, {"mean": "6ms", "cv": "80%"}),),
    "gamma": (({"mean": "5ms", "cv": "0.5"}, {"mean": "6ms", "cv": "2"}),),
    "erlang": (({"mean": "5ms", "stages": "2"}, {"mean": "6ms", "stages": "5"}),),
    "weibull": (({"mean": "5ms", "shape": "0.8"}, {"mean": "6ms", "shape": "1.5"}),),
    "pareto": (
        ({"mean": "5ms", "shape": "2"}, {"mean": "6ms", "shape": "3"}),
        ({"minimum": "2ms", "shape": "2"}, {"minimum": "3ms"}),
    ),
    "hyperexponential": (
        ({"mean": "5ms", "cv": "2"}, {"mean": "6ms", "cv": "3"}),
        (
            {"probabilities": "[50%, 50%]", "means": "[1ms, 9ms]"},
            {"probabilities": "[0.9, 0.1]", "means": "[2ms, 9ms]"},
        ),
    ),
    "bimodal": (({"low": "1ms", "high": "9ms", "share": "10%"}, {"low": "2ms", "high": "8ms", "share": "0.2"}),),
    "mixture": (
        (
            {"components": "[{weight: 50%, of: 1ms}, {weight: 50%, of: 9ms}]"},
            {
                "components": "[{weight: 1, of: 1ms}]",
                "components.weight": "[{weight: 60%, of: 1ms}, {weight: 40%, of: 9ms}]",
                "components.of": "[{weight: 50%, of: 1ms}, {weight: 50%, of: exponential(9ms)}]",
            },
        ),
    ),
    "percentiles": (
        ({"p50": "5ms", "p99": "9ms"}, OTHER_PERCENTILES),
        ({"p50": "5ms", "p75": "9ms"}, {"max": "10ms"}),
    ),
    "buckets": (({"counts": "{1ms: 240, 5ms: 280, inf: 300}"}, {"counts": "{1ms: 140, 5ms: 280, inf: 300}"}),),
    "shifted": (({"of": "exponential(4ms)", "plus": "1ms"}, {"of": "4ms", "plus": "2ms"}),),
    "scaled": (({"of": "exponential(4ms)", "times": "2"}, {"of": "4ms", "times": "150%"}),),
    **dict.fromkeys(
        ("empirical", "replay"),
        (
            ({"values": "[1ms, 5ms]"}, {"values": "[1ms, 6ms]"}),
            (
                {"file": "two.csv", "column": "wait", "unit": "ms"},
                {"file": "three.csv", "column": "work", "unit": "us"},
            ),
        ),
    ),
}
"""For each form of a distribution: its parameters, and another value for each."""
ARRIVALS: dict[str, tuple[tuple[dict[str, str], dict[str, str]], ...]] = {
    "poisson": (({"rate": "50/s"}, {"rate": "60/s"}),),
    "constant": (({"rate": "50/s"}, {"rate": "60/s"}),),
    "every": (
        (
            {"period": "500ms", "requests": "5", "within": "100ms", "at": "0s"},
            {"period": "400ms", "requests": "6", "within": "200ms", "at": "100ms"},
        ),
    ),
    "once": (({"at": "500ms"}, {"at": "700ms"}),),
    "cron": (
        (
            {"schedule": '"* * * * *"', "requests": "5", "within": "100ms", "clock": "119500ms"},
            {"schedule": '"1 * * * *"', "requests": "6", "within": "200ms", "clock": "119200ms"},
        ),
    ),
    "renewal": (({"gap": "exponential(20ms)"}, {"gap": "20ms"}),),
    "mmpp": (
        (
            {"states": "[{rate: 20/s, for: 100ms}, {rate: 90/s, for: 100ms}]"},
            {
                "states": "[{rate: 20/s, for: 100ms}, {rate: 90/s, for: 100ms}, {rate: 0/s, for: 1s}]",
                "states.rate": "[{rate: 20/s, for: 100ms}, {rate: 80/s, for: 100ms}]",
                "states.for": "[{rate: 20/s, for: 100ms}, {rate: 90/s, for: 200ms}]",
            },
        ),
    ),
    "steps": (
        (
            {"steps": "[{at: 0s, rate: 20/s}, {at: 1s, rate: 50/s}]"},
            {
                "steps": "[{at: 0s, rate: 20/s}]",
                "steps.at": "[{at: 0s, rate: 20/s}, {at: 1.5s, rate: 50/s}]",
                "steps.rate": "[{at: 0s, rate: 20/s}, {at: 1s, rate: 60/s}]",
            },
        ),
    ),
    "ramp": (
        (
            {"from": "10/s", "to": "90/s", "over": "1s", "at": "500ms"},
            {"from": "20/s", "to": "80/s", "over": "500ms", "at": "0s"},
        ),
    ),
    "spike": (
        (
            {"base": "10/s", "peak": "90/s", "at": "500ms", "for": "1s"},
            {"base": "20/s", "peak": "80/s", "at": "0s", "for": "500ms"},
        ),
    ),
    "diurnal": (
        (
            {"mean": "50/s", "amplitude": "50%", "period": "1s", "phase": "25%"},
            {"mean": "60/s", "amplitude": "0.9", "period": "2s", "phase": "75%"},
        ),
    ),
    "closed": (
        ({"users": "3", "think": "20ms", "convoy": "false"}, {"users": "4", "think": "30ms", "convoy": "true"}),
    ),
    "rate_table": (
        (
            {"file": "load.csv", "counts": "few", "column": "at", "unit": "s", "period": "1s", "skip": "0s"},
            {"file": "peak.csv", "counts": "many", "column": "then", "unit": "min", "period": "500ms", "skip": "1s"},
        ),
        ({"file": "load.csv", "rates": "few", "per": "1s"}, {"rates": "many", "per": "2s"}),
        ({"file": "load.csv", "counter": "few"}, {"counter": "many"}),
    ),
    "trace": (
        (
            {"file": "two.csv", "column": "at", "unit": "ms", "from_zero": "true", "key": "who", "size": "bytes"},
            {
                "file": "three.csv",
                "column": "then",
                "unit": "s",
                "from_zero": "false",
                "key": "whose",
                "size": "kilobytes",
            },
        ),
        ({"file": "two.csv", "column": "at", "endpoint": "where"}, {"endpoint": "whither"}),
        ({"file": "two.csv", "column": "at", "repeat": "500ms"}, {"repeat": "800ms"}),
    ),
}
TRACES_WITH_FIELDS = {
    "trace": (({"file": "two.csv", "column": "at", "fields": "{size: wait}"}, {"fields": "{size: work}"}),)
}
TABLES = {
    "load.csv": "at,then,few,many\n0,0,20,40\n1,2,50,90\n",
    "peak.csv": "at,few\n0,70\n1,90\n",
    "large.csv": "at,who,bytes\n0.1,1,1500000\n0.4,1,1500000\n",
    "two.csv": "wait,work,at,then,who,whose,bytes,kilobytes,where,whither\n"
    "5,3,0.1,0.2,1,2,10,1,api.main,db.main\n7,9,0.4,0.6,2,3,20,2,db.main,db.main\n",
    "three.csv": "wait,work,at,then,who,whose,bytes,kilobytes\n"
    "4,3,0.1,0.2,1,2,10,1\n5,3,0.2,0.3,1,2,10,1\n7,9,0.4,0.6,2,3,20,2\n",
}
"""Files that the recorded things read."""
WEIGHTS = "[1, 1, 1, 1]", "[1, 2, 3, 4]"
SLOW_START = {
    "slow_start": ("500ms", "none"),
    "aggression": ("{slow_start: 1s, aggression: 1}", "{slow_start: 1s, aggression: 3}"),
}
NGINX = {
    "weights": WEIGHTS,
    "max_fails": ("{on: [error], max_fails: 1}", "{on: [error], max_fails: 2}"),
    "fail_timeout": ("{on: [error], fail_timeout: 0s}", "{on: [error], fail_timeout: 5s}"),
    "on": ("[error]", "[timeout]"),
}
WEIGHED = {
    key: tuple(f"{{blackout: 0s, update: 100ms, {key}: {value}}}" for value in values)
    for key, values in {"expiration": ("1ms", "1s"), "error_penalty": ("0", "9")}.items()
} | {
    "blackout": ("{update: 100ms, blackout: 0s}", "{update: 100ms, blackout: 10s}"),
    "update": ("{blackout: 0s, update: 100ms}", "{blackout: 0s, update: 300ms}"),
}
SLOW_STARTS = {
    "haproxy_roundrobin": {"slow_start": ("1s", "none")},
    "haproxy_leastconn": {"slow_start": ("1s", "none")},
    "envoy_round_robin": SLOW_START,
    "envoy_least_request": SLOW_START,
}
"""Where a server returns."""
POLICIES: dict[str, dict[str, tuple[str, str]]] = {
    "random": {"weights": WEIGHTS},
    "power_of_two": {"choices": ("1", "3")},
    "weighted_round_robin": {"weights": WEIGHTS},
    "envoy_least_request": {
        "choices": ("2", "all"),
        "weights": WEIGHTS,
        "bias": ("{weights: [1, 2, 3, 4], bias: 1}", "{weights: [1, 2, 3, 4], bias: 0}"),
    },
    "envoy_round_robin": {"weights": WEIGHTS},
    "haproxy_leastconn": {"weights": WEIGHTS},
    "haproxy_roundrobin": {"weights": WEIGHTS},
    "haproxy_random@3.5": {"weights": WEIGHTS, "draws": ("1", "3")},
    "haproxy_random@2.6": {"weights": WEIGHTS, "draws": ("1", "3")},
    "nginx_round_robin": NGINX,
    "nginx_least_conn": NGINX,
    "finagle_peak_ewma": {"decay": ("10ms", "10s")},
    "linkerd_peak_ewma": {"decay": ("10ms", "10s"), "start": ("1ms", "1s")},
    "fewest_connections": {"weights": WEIGHTS},
    "pick_first": {"shuffle": ("false", "true"), "broken_after": ("1ms", "10s")},
    "stale_least_loaded": {"every": ("10ms", "1s")},
    "grpc_weighted_round_robin": WEIGHED,
    "envoy_weighted_round_robin": WEIGHED,
    "prequal": {
        "probes": ("1", "3"),
        "pool": ("2", "16"),
        "age": ("10ms", "1s"),
        "evict": ("0", "1"),
        "hot": ("0", "1"),
        "reuse": ("{reuse: 0, pool: 2, probes: 1, evict: 0}", "{reuse: 5, pool: 2, probes: 1, evict: 0}"),
    },
    "ring_hash": {
        "ring_size": ("9", "99"),
        "virtual_nodes": ("2", "9"),
        "balance_factor": ("100%", "200%"),
        "weights": WEIGHTS,
    },
    "maglev": {"table_size": ("5", "11"), "balance_factor": ("100%", "200%"), "weights": WEIGHTS},
}
"""Two values for each parameter of a balancing policy, or of all its parameters."""
HEDGES = {
    "hedge.after": ("{after: 5ms}", "{after: 9ms}", "{after: p60}"),
    "hedge.attempts": ("{after: 2ms, attempts: 2}", "{after: 2ms, attempts: 3}"),
    "hedge.on": ("{after: 2ms, on: [refused]}", "{after: 2ms, on: [error]}"),
    "hedge.budget": ("{after: 2ms}", "{after: 2ms, budget: {envoy: {share: 0%}}}"),
    "envoy.after": ("{envoy: {after: 2ms}}", "{envoy: {after: 4ms}}"),
    "envoy.attempts": ("{envoy: {after: 1ms}}", "{envoy: {after: 1ms, attempts: 4}}"),
    "envoy.on": ("{envoy: {after: 2ms, on: [refused]}}", "{envoy: {after: 2ms, on: [error]}}"),
    "envoy.budget": ("{envoy: {after: 2ms}}", "{envoy: {after: 2ms, budget: {envoy: {at_least: 0}}}}"),
    "tied.after": ("{tied: {after: 0s}}", "{tied: {after: 20ms}}"),
}
"""Of `hedge`, whole."""
BUDGETS = {
    "envoy.share": ("{share: 0%, at_least: 1}", "{share: 90%, at_least: 1}"),
    "envoy.at_least": ("{share: 10%, at_least: 0}", "{share: 10%, at_least: 2}"),
    "finagle.share": ("{share: 1%, a_second: 0}", "{share: 10%, a_second: 0}"),
    "finagle.a_second": ("{share: 1%, a_second: 0}", "{share: 1%, a_second: 1}"),
    "finagle.live_for": ("{share: 0%, a_second: 5, live_for: 1s}", "{share: 0%, a_second: 5, live_for: 2s}"),
    "grpc.tokens": ("{tokens: 2}", "{tokens: 9}"),
    "grpc.ratio": ("{ratio: 0.01}", "{ratio: 1}"),
}
"""Of `budget`, whole."""
CALL_LIMITS = {
    "fixed.concurrent": ("{concurrent: 1}", "{concurrent: 2}"),
    "fixed.queue": ("{concurrent: 1, queue: 1}", "{concurrent: 1, queue: 3}"),
    "fixed.wait": ("{concurrent: 1, queue: 3, wait: 2ms}", "{concurrent: 1, queue: 3, wait: 9ms}"),
    "resilience4j@2.4.concurrent": ("{concurrent: 1}", "{concurrent: 2}"),
    "resilience4j@2.4.wait": ("{concurrent: 1, wait: 2ms}", "{concurrent: 1, wait: 9ms}"),
    "hystrix@1.5.concurrent": ("{concurrent: 1}", "{concurrent: 2}"),
    "hystrix@1.5.queue": ("{concurrent: 1, queue: 1}", "{concurrent: 1, queue: 3}"),
    "polly@8.7.concurrent": ("{concurrent: 1}", "{concurrent: 2}"),
    "polly@8.7.queue": ("{concurrent: 1, queue: 1}", "{concurrent: 1, queue: 3}"),
    "resilience4j_rate@2.4.calls": ("{calls: 1, period: 9ms}", "{calls: 2, period: 9ms}"),
    "resilience4j_rate@2.4.period": ("{period: 500ms}", "{period: 900ms}"),
    "resilience4j_rate@2.4.wait": ("{calls: 1, period: 9ms, wait: 5ms}", "{calls: 1, period: 9ms, wait: 20ms}"),
    "envoy.connections": ("{connections: 1}", "{connections: 2}"),
    "envoy.streams": ("{connections: 1}", "{connections: 1, streams: 2}"),
    "envoy.pending": ("{connections: 1, pending: 1}", "{connections: 1, pending: 3}"),
    "envoy.requests": ("{requests: 1}", "{requests: 2}"),
    "envoy.retries": ("{retries: 1}", "{retries: 2}"),
    "haproxy.maxconn": ("{maxconn: 1}", "{maxconn: 2}"),
    "haproxy.minconn": ("{maxconn: 4, minconn: 1, fullconn: 40}", "{maxconn: 4, minconn: 2, fullconn: 40}"),
    "haproxy.fullconn": ("{maxconn: 4, minconn: 1, fullconn: 40}", "{maxconn: 4, minconn: 1, fullconn: 8}"),
    "haproxy.wait": ("{maxconn: 1, wait: 2ms}", "{maxconn: 1, wait: 9ms}"),
    "adaptive_throttle.k": ("{k: 1, on: [error]}", "{k: 1.1, on: [error]}"),
    "adaptive_throttle.window": ("{k: 1, on: [error], window: 100ms}", "{k: 1, on: [error], window: 1s}"),
    "adaptive_throttle.on": ("{k: 1, on: [error]}", "{k: 1, on: [timeout]}"),
}
"""Of `limit` in call policies, whole."""
SUBSETS = {
    "shards.size": ("{shards: {size: 1}}", "{shards: {size: 2}}"),
    "shuffle.size": ("{shuffle: {size: 1}}", "{shuffle: {size: 2}}"),
    "cells.count": ("{cells: {count: 1}}", "{cells: {count: 2}}"),
    "random.size": ("{random: {size: 1}}", "{random: {size: 2}}"),
    "deterministic.size": ("{deterministic: {size: 1}}", "{deterministic: {size: 2}}"),
}
SESSIONS = {
    "haproxy.size": ("{haproxy: {size: 2}}", "{haproxy: {size: 9}}"),
    "haproxy.expire": ("{haproxy: {expire: 9ms}}", "haproxy"),
    "cookie.expire": ("{cookie: {expire: 9ms}}", "cookie"),
}
"""Of `subset` and `stick`, whole."""
LOCALITIES = {
    "envoy.overprovisioning": ("{panic: 60%, overprovisioning: 1}", "{panic: 60%, overprovisioning: 2}"),
    "envoy.panic": ("{panic: 50%}", "{panic: 60%}"),
}
AWARE = SPILLING.replace("c: {zones: [a]}", "c: {count: 2, zones: [a, b]}").replace(
    "nodes: c,", "nodes: c, instances: 2,"
)
ZONE_AWARE = {
    "zone_aware.servers": ("{servers: 1}", "{servers: 6}"),
    "zone_aware.panic": ("{servers: 1, panic: 50%}", "{servers: 1, panic: 90%}"),
}
WEIGHTED_LOCALITIES = {
    "envoy_weighted.weights": ("{weights: [1, 2]}", "{weights: [2, 1]}"),
    "envoy_weighted.overprovisioning": (
        "{weights: [1, 2], overprovisioning: 1}",
        "{weights: [1, 2], overprovisioning: 1.4}",
    ),
    "envoy_weighted.panic": ("{weights: [1, 2], panic: 50%}", "{weights: [1, 2], panic: 90%}"),
}
CACHES = {
    "local.entries": ("{entries: 5}", "{entries: 20}"),
    "local.memory": ("{memory: 5kB}", "{memory: 20kB}"),
    "local.ttl": ("{entries: 20, ttl: 50ms}", "{entries: 20, ttl: 100ms}"),
    "local.evict": ("{entries: 20, evict: sieve}", "{entries: 20, evict: lru}"),
}
LIMITS: dict[str, dict[str, tuple[str, str]]] = {
    "codel": {"target": ("1ms", "35ms"), "interval": ("10ms", "50ms")},
    "lifo": {},
    "adaptive_lifo": {"threshold": ("1", "3")},
    "folly_codel": {"target": ("1ms", "20ms"), "interval": ("10ms", "500ms")},
    "deadline": {"needs": ("150ms", "180ms")},
    "dagor": {
        "target": ("1ms, interval: 100ms", "30ms, interval: 100ms"),
        "interval": ("50ms", "200ms"),
        "requests": ("20", "100"),
        "less": ("10%, interval: 100ms", "50%, interval: 100ms"),
        "more": ("1%, less: 50%, interval: 50ms", "90%, less: 50%, interval: 50ms"),
    },
    "fair_queues": {
        "queues": ("1, length: 2", "64"),
        "hand": ("2", "8"),
        "length": ("1, hand: 1", "2, hand: 1"),
        "by_key": ("false", "true"),
    },
    "priorities": {"preempt": ("false", "true")},
}
LIMITS_IN_FULL = {
    "fixed": (({"concurrent": "2", "queue": "1"}, {"concurrent": "3", "queue": "4"}),),
    "fixed_window": (({"requests": "9", "per": "100ms"}, {"requests": "7", "per": "200ms"}),),
    "token_bucket": (({"rate": "90/s", "burst": "2"}, {"rate": "80/s", "burst": "9"}),),
    "limit_req": (
        (
            {"rate": "90/s", "burst": "4", "at_once": "1", "per": "client"},
            {"rate": "80/s", "burst": "9", "at_once": "all", "per": "key"},
        ),
    ),
    "leaky_bucket": (
        ({"rate": "90/s", "burst": "4", "at_once": "1"}, {"rate": "80/s", "burst": "9", "at_once": "all"}),
    ),
    "aimd": (
        (
            {"min": "1", "limit": "2", "max": "9", "backoff": "0.5", "timeout": "20ms", "window": "none"},
            {"min": "2", "limit": "3", "max": "3", "backoff": "0.9", "timeout": "10ms", "window": "200ms"},
        ),
    ),
    "vegas": (({"limit": "5", "max": "9", "window": "none"}, {"limit": "2", "max": "5", "window": "200ms"}),),
    "gradient2": (
        (
            {"min": "1", "limit": "4", "max": "20", "queue": "1", "tolerance": "1", "window": "none"},
            {"min": "4", "limit": "3", "max": "4", "queue": "2", "tolerance": "1.5", "window": "200ms"},
        ),
    ),
    "envoy_adaptive": (
        (
            {"interval": "50ms", "measure": "500ms", "requests": "9", "min": "2", "max": "20", "buffer": "25%"},
            {"interval": "100ms", "measure": "300ms", "requests": "20", "min": "1", "max": "3", "buffer": "90%"},
        ),
    ),
    "envoy_admission": (
        (
            {"success": "95%", "window": "1s", "aggression": "1", "most": "80%"},
            {"success": "50%", "window": "2s", "aggression": "2", "most": "5%"},
        ),
    ),
}
SCALERS = {
    "kubernetes@1.35": (({"min": "1", "max": "3", "cpu": "50%"}, {"min": "2", "max": "2", "cpu": "20%"}),),
}
KEYS = {
    "sequential": (({"keys": "5"}, {"keys": "7"}),),
    "uniform": (({"keys": "5"}, {"keys": "7"}),),
    "hot": (
        (
            {"keys": "9", "few": "1", "share": "90%", "moves_after": "50"},
            {"keys": "8", "few": "2", "share": "50%", "moves_after": "90"},
        ),
    ),
    "zipf": (({"keys": "9", "exponent": "1"}, {"keys": "8", "exponent": "2"}),),
}
STEPS, LONG = "step: 20%, interval: 20s", "interval: 20s, while: errors < 90%"
STRATEGIES: dict[str, dict[str, tuple[str, str]]] = {
    "kubernetes@1.35": {
        "surge": ("{surge: 0%}", "{surge: 100%}"),
        "unavailable": ("{unavailable: 0%}", "{unavailable: 50%}"),
        "min_ready": ("{min_ready: 0s}", "{min_ready: 10s}"),
    },
    "statefulset@1.35": {
        "unavailable": ("{unavailable: 1}", "{unavailable: 2}"),
        "min_ready": ("{min_ready: 0s}", "{min_ready: 10s}"),
    },
    "flagger@1.44": {
        "while": (f"{{while: errors < 1%, {STEPS}}}", f"{{while: errors < 90%, {STEPS}}}"),
        "step": ("{step: 20%, while: errors < 1%, interval: 20s}", "{step: 40%, while: errors < 1%, interval: 20s}"),
        "max": (f"{{max: 20%, while: errors < 90%, {STEPS}}}", f"{{max: 40%, while: errors < 90%, {STEPS}}}"),
        "interval": ("{step: 20%, while: errors < 1%}", f"{{while: errors < 1%, {STEPS}}}"),
        "threshold": (
            f"{{threshold: 1, while: errors < 1%, {STEPS}}}",
            f"{{threshold: 2, while: errors < 1%, {STEPS}}}",
        ),
        "window": (
            "{window: 10s, interval: 10s, step: 5%, while: errors < 30%, threshold: 100}",
            "{window: 30s, interval: 10s, step: 5%, while: errors < 30%, threshold: 100}",
        ),
        "match": (f"{{match: beta, iterations: 2, {LONG}}}", f"{{match: old, iterations: 2, {LONG}}}"),
        "iterations": (f"{{match: beta, iterations: 1, {LONG}}}", f"{{match: beta, iterations: 2, {LONG}}}"),
    },
}
"""Of `rollouts`, whole."""
