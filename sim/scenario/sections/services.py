"""The scenario section `services`."""

from collections.abc import Iterator, Mapping
from typing import Annotated, Any, ClassVar

import numpy as np

from sim.core.distributions import Parameter
from sim.core.errors import InputProblem
from sim.core.tuning import CONCURRENCY_CAP
from sim.core.words import listed
from sim.model import PluginChoice
from sim.model.forms import (
    CallPolicyForm,
    DistributionField,
    Form,
    MistakesError,
    Reference,
    Steps,
    show,
    unknown,
)
from sim.model.forms.fields import (
    MOST_LOAD,
    BitRate,
    Count,
    Duration,
    DurationOrZero,
    Flag,
    Identifier,
    Probability,
    Size,
    SizeLimit,
    TimeoutField,
    choice_field,
    count_field,
    custom_parser_metadata,
    declare_optional,
    parameter_field,
)
from sim.model.forms.hooked import plugin_choice_field, plugin_list_field
from sim.model.forms.names import Names
from sim.model.forms.parameters import value_schema
from sim.model.forms.schemas import at_least_one_key_rule
from sim.model.forms.settings import settings_field
from sim.model.forms.sharding import MEANING, Sharding
from sim.model.forms.sizes import MessageSize
from sim.model.limits import LIMITS, bounded
from sim.model.machines import (
    UNPROBED,
    ContainerProbe,
    CoreContention,
    DisruptionBudget,
    EventLoop,
    Memory,
    ReadinessProbe,
    SpeedVariation,
    Start,
    Stop,
    Threads,
)
from sim.model.nodes.regional_counts import region_of_each
from sim.model.policies.clients import MAX_COUNT
from sim.model.policies.departures import CALLER_REACTIONS, CallerReaction
from sim.model.steps.batch import Batching
from sim.model.steps.cached_block import refills_in_field
from sim.model.steps.process import BACKGROUND, OWN_ENDPOINT, PROCESSES, coroutines_in
from sim.scenario.sections import fan_out  # noqa: F401 (registers its steps)
from sim.scenario.sections.instances import InstanceCount, read_counts_by_region
from sim.scenario.sections.machines import MAX_NODES
from sim.scenario.sections.processors import CoresField, SchedulerField
from sim.scenario.sections.profile_names import BUILT_IN, ProfileName
from sim.scenario.sections.service_parts import (
    SLOWDOWN,
    ChannelForm,
    ConcurrencyField,
    ConsumeField,
    ElectedForm,
    EndpointField,
    ProbeField,
    ReadinessField,
    WorkersForm,
    read_slowdown,
)
from sim.systems.registries.form import ServiceRegistryField
from sim.systems.scaling import SCALERS

EVERY_CALLEE = "default"
"""The key of `calls` that applies to all callees, so no service may have this name."""
INLINE = ("cpu", "io", "fail")
"""The step keys that may be written directly in a service, in the order in which they run."""
_ONLY_BATCH = {
    "allOf": [at_least_one_key_rule("batch", "origin")],
    "not": at_least_one_key_rule("endpoints", "steps", "process", *INLINE),
}
"""The schema of a service without steps. A plain `required` would make a variant's `batch` replace the steps."""
_ONLY_PROFILE = {
    "allOf": [{"required": ["profile"]}],
    "not": at_least_one_key_rule("endpoints", "steps", "process", "batch", "origin", *INLINE),
}
"""The schema of a service that leaves its steps to its profile."""
_OTHER_PLACEMENTS = (("zone", "region"), ("nodes", "edge"), ("zone", "edge"), ("region", "edge"))
"""Pairs of keys that each say where a service runs."""


Scale = Annotated[float, *parameter_field(Parameter("percentage", at_least=0.0, at_most=MOST_LOAD))]
Counted = Annotated[int, *count_field(1, MAX_COUNT)]
CONNECTION_KEYS = "max_connections", "keep_alive", "max_connection_age", "max_requests_per_connection"
"""The connection settings of a service, in the order of the fields of `ServerConnectionLimits`."""


class ServiceForm(Form):
    shape = "a mapping such as {instances: 3, cpu: exponential(5ms)}"
    later = frozenset({"title", "shed", "restart"})
    known_as: ClassVar = {
        "threads": "concurrency: {threads: {workers: 64}}",
        "gomaxprocs": "scheduler: {go: {gomaxprocs: 4}}",
        "resources": "cores: {request: 100m, limit: 500m}",
        "per": "instances: {us: 3, eu: 3}",
        **{name: f"endpoints: {{{name}: [{{io: 40ms}}]}}" for name in ("get", "put")},
        "latency": "io: 5ms for a wait, or cpu: 5ms for work",
        **dict.fromkeys(("preStop", "pre_stop", "lifecycle"), "stop: {pre_stop: 5s}"),
        **dict.fromkeys(("terminationGracePeriodSeconds", "grace_period", "grace"), "stop: {grace: 30s}"),
    }
    also: ClassVar = {
        **dict.fromkeys(("replicas", "count"), "instances"),
        **dict.fromkeys(("pod disruption budget", "pdb"), "disruption_budget"),
        "liveness": "liveness_probe",
        "readiness": "readiness_probe",
        "startup": "startup_probe",
        **dict.fromkeys(("idle timeout", "keep alive timeout", "max connection idle"), "keep_alive"),
        "max connection duration": "max_connection_age",
        "keepalive requests": "max_requests_per_connection",
    }

    @classmethod
    def place_of(cls, key: str) -> str:
        if key in BUILT_IN:
            return f"write profile: {key}, and put its keys beside that"
        if key in CallPolicyForm.model_fields:
            return f"put it where the calls are made: calls: {{NAME: {{{key}: …}}}} in a caller, or in traffic"
        return super().place_of(key)

    @classmethod
    def expand(cls, value: Any) -> Any:
        calls = value.get("calls") if isinstance(value, Mapping) else None
        for key, policy in calls.items() if isinstance(calls, Mapping) else ():
            if key in CallPolicyForm.model_fields and not isinstance(policy, Mapping):
                text = f"got {show(policy)}; must be the name of a service that is called, or default for all of them"
                raise MistakesError([InputProblem(("calls", key), f"{text}; write default: {{{key}: {show(policy)}}}")])
        return value

    profile: ProfileName | None = declare_optional(
        "the product whose defaults apply, unless other keys override them: see `dsim list profiles`", "uvicorn"
    )
    nodes: Names | None = declare_optional(
        "the service's placement: the node group that it runs on, or a list of groups",
        "app",
        left_out="hosts of its own",
    )
    zone: Identifier | None = declare_optional(
        "the zone of the service's dedicated hosts; cannot be combined with `nodes`", "a", left_out="`default`"
    )
    instances: InstanceCount = declare_optional(
        "the number of instances, named `api-1`, `api-2` …; or one for each region: `{us: 3, eu: 2}`", 3, 1
    )
    shards: Annotated[Sharding | None, *parameter_field(Parameter("shards", of=Sharding))] = declare_optional(
        MEANING, 4, left_out="not sharded"
    )
    spare: Annotated[int, *count_field(0, MAX_NODES)] = declare_optional(
        "additional instances that are off until an autoscaler without `max` starts them", 4, 0
    )
    autoscale: Annotated[PluginChoice | None, *plugin_choice_field(SCALERS, "scaler")] = declare_optional(
        "the autoscaler that starts and stops instances", "{kubernetes: {min: 2, max: 8, cpu: 60%}}"
    )
    cores: CoresField | None = declare_optional(
        "the CPU that one instance may use: whole cores, or a container's `{request: 100m, limit: 500m}`",
        2,
        left_out="those of the node; 1 for `event_loop`",
    )
    scheduler: SchedulerField | None = declare_optional(
        "time slicing of CPU bursts, as in `go`, `linux` or `cpython`; `none`: bursts share the cores evenly",
        "go",
        left_out="`linux` if all bursts are short or regular, else `none`",
    )
    concurrency: ConcurrencyField = declare_optional(
        "how an instance serves several requests", "event_loop", "goroutines"
    )
    threads_per_process: Count | None = declare_optional(
        "how many workers of `concurrency` share a process, and so a pool with `pool_per: process`", 8, left_out="all"
    )
    when_caller_leaves: Annotated[CallerReaction | None, *choice_field(*CALLER_REACTIONS)] = declare_optional(
        "what it does with a request whose caller has timed out or died: `continue`, `skip_queued` or `stop`",
        "stop",
        left_out="it stops only if the call has `on_timeout: cancel`",
    )
    endpoints: dict[Identifier, EndpointField] | None = declare_optional(
        "mapping of names to lists of steps", "{read: [{cpu: 2ms}, {io: 5ms}]}"
    )
    steps: Steps | None = declare_optional("one endpoint, `main`, as a list of steps", "[{cpu: 2ms}, {io: 5ms}]")
    process: Annotated[PluginChoice | None, *plugin_choice_field(PROCESSES, "process")] = declare_optional(
        "a subclass of `sim.Process`, whose coroutines are the endpoints; steps precede or enclose them", "none"
    )
    message_cpu: Duration | None = declare_optional(
        "the CPU time of a `process` for each call or message that it sends, and for each reply that it gets", "20us"
    )
    cpu: DistributionField | None = declare_optional("CPU time per request", "exponential(8ms)")
    io: DistributionField | None = declare_optional("I/O wait per request", "exponential(20ms)")
    fail: Probability | None = declare_optional("the share of requests that fail", "0.1%")
    cpu_scale: Scale = declare_optional("a factor on all its `cpu` steps", "150%", "100%")
    io_scale: Scale = declare_optional("a factor on all its `io` steps", "150%", "100%")
    cpu_share: Probability | None = declare_optional(
        "the share of every `cpu` and `io` step (after scaling) that needs a core; the rest is a wait",
        "60%",
        left_out="steps are as written",
    )
    core_contention: Annotated[CoreContention | None, *settings_field(CoreContention)] = declare_optional(
        "how CPU time grows with the cores that an instance can use", "{each: 0.1, above: 2}"
    )
    cpu_wait: Scale | None = declare_optional(
        "the time that threads wait although a core is idle, as a share of their CPU time", "25%"
    )
    speed_variation: Annotated[SpeedVariation | None, *settings_field(SpeedVariation)] = declare_optional(
        "how the speed of its nodes changes over time", "{cv: 0.2, over: 5s}"
    )
    calls: dict[Reference, CallPolicyForm] = declare_optional(
        "its call policies, by callee", "{orders: {timeout: 500ms}}", {}
    )
    consume: dict[Reference, ConsumeField] = declare_optional(
        "queues whose messages it handles", "{jobs.mail: {prefetch: 20}}", {}
    )
    request: MessageSize | None = declare_optional("size of requests, or a distribution", "2kB", left_out="`1kB`")
    response: MessageSize | None = declare_optional("size of responses, or a distribution", "10kB", left_out="`1kB`")
    max_request_size: SizeLimit = declare_optional(
        "a larger request fails with `error`, before its handler runs", "4MiB", left_out="unlimited"
    )
    forwards_sizes: Flag = declare_optional(
        "it is a proxy: unless it sets `request` or `response`, these are those of the endpoint that it calls",
        True,
        False,
    )
    streams_uploads: Flag = declare_optional(
        "a proxy forwards a request while it receives it, as it does a response", True, False
    )
    proxy_buffer: SizeLimit = declare_optional(
        "how much of a streamed message a proxy reads ahead of a slow client or a busy worker",
        "1MiB",
        left_out="unlimited",
    )
    bandwidth: BitRate | None = declare_optional(
        "the rate at which each instance can send, and at which it can receive", "1Gbps", left_out="unlimited"
    )
    buffering: Flag = declare_optional(
        "`false`: a worker is held while its client uploads the request and downloads the response", False, True
    )
    memory: Annotated[Memory | None, *settings_field(Memory)] = declare_optional(
        "the memory use and limit of an instance", "{per_request: 2MB}"
    )
    start: Annotated[Start | None, *settings_field(Start)] = declare_optional(
        "how an instance starts after a crash, or as a spare", "{boot: 5s}", left_out="at once, warm"
    )
    stop: Annotated[Stop | None, *settings_field(Stop)] = declare_optional(
        "how an instance shuts down when it is told to stop", "{pre_stop: 5s, grace: 30s}", left_out="with its `drain`"
    )
    disruption_budget: Annotated[DisruptionBudget | None, *settings_field(DisruptionBudget)] = declare_optional(
        "how many instances must stay ready during a node `drain`", "{max_unavailable: 1}"
    )
    stateful: Flag = declare_optional(
        "it is a StatefulSet: its pods keep their places, also on a lost node", True, False
    )
    readiness_probe: ReadinessField = declare_optional(
        "with `registry: kubernetes`: an instance that fails this probe gets no requests",
        "{period: 5s, failures: 2}",
        left_out="the registry's",
    )
    liveness_probe: ProbeField = declare_optional(
        "restarts an instance that does not respond", "{period: 10s, failures: 3}"
    )
    startup_probe: ProbeField = declare_optional(
        "delays the other probes until a new instance responds", "{failures: 30}"
    )
    limit: Annotated[tuple[PluginChoice, ...], *plugin_list_field(LIMITS, "limit")] = declare_optional(
        "which requests an instance accepts, and which waiting request it serves next", "codel", ()
    )
    slowdown: Annotated[
        tuple[tuple[int, float], ...], *custom_parser_metadata(read_slowdown, value_schema(SLOWDOWN))
    ] = declare_optional(
        "how service time grows with the number of requests at the instance",
        "[{requests: 50, times: 1}, {requests: 200, times: 3}]",
        (),
    )
    slowdown_counts: Annotated[str, *choice_field("all", "running")] = declare_optional(
        "the requests that `slowdown` counts: `all`, or only those `running` on a worker", "running", "all"
    )
    batch: Annotated[Batching | None, *settings_field(Batching)] = declare_optional(
        "each request ends with a batch, of which an instance runs one at a time",
        "{size: 32, wait: 10ms, takes: 10ms, each: 0.3ms}",
    )
    drain: Duration | None = declare_optional("how long an instance keeps serving after it is told to stop", "10s")
    max_connections: Annotated[Counted | None, CONCURRENCY_CAP] = declare_optional(
        "the maximum open connections of an instance, including idle ones; more are refused", 100, left_out="unlimited"
    )
    keep_alive: TimeoutField = declare_optional("the idle timeout after which the server closes a connection", "5s")
    max_connection_age: TimeoutField = declare_optional(
        "the server closes a connection gracefully after this time, ±10 %", "1min"
    )
    max_requests_per_connection: Counted | None = declare_optional(
        "the server closes a connection after this many requests", 1000, left_out="unlimited"
    )
    accept_cpu: Duration | None = declare_optional(
        "the server's CPU work for each new connection, such as a TLS handshake or a fork", "2ms"
    )
    backlog: Counted | None = declare_optional(
        "the limit of the accept queue; further handshakes are dropped", 511, left_out="unlimited"
    )
    registry: ServiceRegistryField | None = declare_optional(
        "how clients find this service: any kind of registry, or `none` (`static`) for a fixed list of instances",
        "{dns: {ttl: 20s}}",
        left_out="the scenario's, which lists no provider",
    )
    leader_elected: ElectedForm | None = declare_optional(
        "the instances elect a leader, which does the work", "{store: locks, lease: 10s}"
    )
    channels: dict[Identifier, ChannelForm] = declare_optional(
        "Go's channels in each instance", "{jobs: {buffer: 100}}", {}
    )
    workers: dict[Identifier, WorkersForm] = declare_optional(
        "the workers that receive from channels", "{resizers: {count: 4, range: jobs, steps: [{cpu: 5ms}]}}", {}
    )
    region: Identifier | None = declare_optional(
        "the region of all its instances, which are spread over its zones", "eu", left_out="that of its nodes or zone"
    )
    edge: Flag = declare_optional(
        "one instance next to the users of each region, which survives an `outage` of that region", True, False
    )
    origin: Reference | None = declare_optional("the endpoint that it calls for the requests that miss", "media.get")
    hits: Probability | None = declare_optional("the share of requests that it answers without its `origin`", "95%")
    refills_in: DurationOrZero | None = refills_in_field()
    provider: Flag | None = declare_optional(
        "whether someone else operates it, so that its instances cost nothing and are in no registry",
        True,
        left_out="inferred; see `prices`",
    )
    free_egress_within: Identifier | None = declare_optional(
        "the name of its cloud; its responses to an `edge` service with the same name pay no `prices.egress`", "aws"
    )
    stored: Size | None = declare_optional("the data that it holds, for `prices.storage`", "200TB")

    rules = (
        {
            "oneOf": [
                {"required": ["endpoints"]},
                {"required": ["steps"]},
                at_least_one_key_rule(*INLINE),
                {"allOf": [{"required": ["process"]}], "not": at_least_one_key_rule("endpoints", "steps", *INLINE)},
                _ONLY_BATCH,
                _ONLY_PROFILE,
            ]
        },
        *({"not": {"required": list(pair)}} for pair in (("nodes", "zone"), *_OTHER_PLACEMENTS)),
        {"dependentRequired": {"origin": ["hits"], "hits": ["origin"]}},
        {"properties": {"endpoints": {"minProperties": 1}}},
    )

    @property
    def instance_bounds(self) -> tuple[int, int]:
        """The minimum and maximum number of instances that may run at once."""
        scaler = self.autoscale.params if self.autoscale else {}
        regions = len(self.scaled_regions) or 1
        least = scaler["min"] * regions if "min" in scaler else self.instances
        return least, scaler["max"] * regions if "max" in scaler else self.instances + self.spare * regions

    @property
    def is_scaled_per_region(self) -> bool:
        return self.autoscale is not None and self.autoscale.params.get("per") == "region"

    @property
    def scaled_regions(self) -> tuple[str, ...]:
        """The regions that each have an autoscaler (`sim.scenario.resolution.regional_scalers`); none without
        `per: region`."""
        written = self.given.get("instances") if self.is_scaled_per_region else None
        return tuple(written) if isinstance(written, Mapping) else ()

    def regions_of_instances(self, count: int) -> list[str]:
        """Return the region of each of the first `count` instances, if the service is placed by region. Those that
        never stop come first, and those that are off at the start come last."""
        counts = self.counts_by_region
        if not self.scaled_regions or self.autoscale is None:
            return region_of_each(counts, count, always_on=min(self.instance_bounds[0], self.initial_instances))
        params = self.autoscale.params
        slots = [
            (number >= initial, number >= params.get("min", initial), number, order, region)
            for order, (region, initial) in enumerate(counts.items())
            for number in range(params.get("max", initial + self.spare))
        ]
        return [slot[-1] for slot in sorted(slots)[:count]]

    @property
    def initial_instances(self) -> int:
        """The initial number of instances, at least one."""
        return self.instances if "instances" in self.given else max(self.instance_bounds[0], 1)

    @property
    def counts_by_region(self) -> dict[str, int]:
        """The initial number of instances in each region; empty unless the service is placed by region."""
        if isinstance(written := self.given.get("instances"), Mapping):
            return read_counts_by_region(written)
        return {self.region: self.initial_instances} if self.region else {}

    @property
    def spans_regions(self) -> bool:
        """Whether `instances` puts it into several regions."""
        return sum(map(bool, self.counts_by_region.values())) > 1

    @property
    def is_elastic(self) -> bool:
        """Whether the number of instances may change."""
        return self.instance_bounds[0] < self.instance_bounds[1]

    @property
    def probes(self) -> dict[str, ContainerProbe]:
        """The service's liveness and startup probes, by kind."""
        both = {"liveness": self.liveness_probe, "startup": self.startup_probe}
        return {kind: probe for kind, probe in both.items() if probe is not None}

    @property
    def readiness(self) -> ReadinessProbe | None:
        return self.readiness_probe or (UNPROBED if "readiness_probe" in self.given else None)

    @property
    def slowdown_curve(self) -> tuple[tuple[int, float], ...]:
        """The points of `slowdown` as a function of all requests at an instance.

        No more requests run than there are workers, so a curve of the running requests is constant from there on.
        """
        concurrency = bounded(self.concurrency, self.limit)
        if self.slowdown_counts == "all" or not self.slowdown or not isinstance(concurrency, Threads):
            return self.slowdown
        requests, times = zip((0, 1.0), *self.slowdown, strict=True)
        most = min(concurrency.workers, requests[-1])
        return (*(point for point in self.slowdown if point[0] < most), (most, float(np.interp(most, requests, times))))

    @property
    def process_count(self) -> int:
        """The number of processes among which the workers of an instance are divided."""
        if self.threads_per_process is None or not isinstance(self.concurrency, Threads):
            return 1
        return -(-self.concurrency.workers // self.threads_per_process)

    def problems(self) -> Iterator[InputProblem]:
        yield from self._autoscale_problems()
        for kind, probe in (*self.probes.items(), ("readiness", self.readiness_probe)):
            names = self.endpoint_names
            if probe and probe.endpoint and probe.endpoint not in names:
                yield InputProblem((f"{kind}_probe", "endpoint"), unknown("endpoint", probe.endpoint, names))
        inline = [key for key in INLINE if key in self.given]
        styles = [key for key in ("endpoints", "steps") if key in self.given] + ([listed(inline)] if inline else [])
        if not styles and self.batch is None and self.process is None and self.origin is None:
            text = "has nothing to do; must have endpoints:, steps:, or some of cpu:, io: and fail:"
            yield InputProblem((), f"{text}; write e.g. cpu: exponential(5ms)")
        if len(styles) > 1:
            text = f"got {listed(styles)}; must be only one of endpoints:, steps:, or cpu:, io: and fail:"
            yield InputProblem((), f"{text}; put all of it into one list of steps")
        if self.endpoints is not None and not self.endpoints:
            text = "got an empty mapping; must have at least one endpoint; write e.g. {read: [{cpu: 2ms}]}"
            yield InputProblem(("endpoints",), text)
        if self.zone is not None and self.nodes is not None:
            yield InputProblem(
                ("zone",), f"got a zone together with nodes: {', '.join(self.nodes)}, which set the zones; remove zone"
            )
        yield from self._placement_problems()
        yield from self._origin_problems()
        yield from self._process_problems()
        yield from self._limit_problems()
        yield from self._slowdown_problems()
        if isinstance(self.concurrency, EventLoop) and isinstance(self.cores, float) and self.cores > 1:
            yield InputProblem(
                ("cores",), "an event loop uses one core; run more instances, or remove it", is_idle=True
            )
        if isinstance(self.concurrency, EventLoop) and self.scheduler is not None:
            yield InputProblem(("scheduler",), "an event loop never preempts running work; remove it", is_idle=True)

    @property
    def steps_are_main(self) -> bool:
        """Whether `steps` is one endpoint. Unless it names a coroutine, it applies to each endpoint of a process."""
        has_coroutines = self.process and PROCESSES[self.process.name].endpoints
        return not has_coroutines or bool(coroutines_in(self.given.get("steps")) - {OWN_ENDPOINT})

    @property
    def endpoint_names(self) -> list[str]:
        coroutines = PROCESSES[self.process.name].endpoints if self.process else ()
        has_steps = not self.process or any(key in self.given for key in ("steps", *INLINE))
        written = self.endpoints or (["main"] if has_steps and self.steps_are_main else [])
        return list(dict.fromkeys([*coroutines, *written]))

    def _placement_problems(self) -> Iterator[InputProblem]:
        for first, second in _OTHER_PLACEMENTS:
            if getattr(self, first) and getattr(self, second):
                yield InputProblem((second,), f"got {first} and {second}, which each say where it runs; remove one")
        for key in ("zone", "region") if isinstance(self.given.get("instances"), Mapping) else ():
            if key in self.given:
                yield InputProblem((key,), f"got {key}, but instances has a number for each region; remove {key}")
        for key in ("instances", "spare", "autoscale") if self.edge else ():
            if key in self.given:
                text = "a service at the edge has one instance for each region with users; remove it"
                yield InputProblem((key,), text, is_idle=True)

    def _origin_problems(self) -> Iterator[InputProblem]:
        if self.origin is not None and self.hits is None:
            text = "the key hits is missing, the share of requests that do not reach the origin; write e.g. hits: 95%"
            yield InputProblem(("hits",), text, "95%")
        if self.refills_in is not None and not self.hits:
            text = "the service has no hits; add origin and hits, or remove it"
            yield InputProblem(("refills_in",), text, is_idle=True)
        if self.origin is None and self.hits is not None:
            text = "the key origin is missing, the endpoint that a miss calls; write e.g. origin: media.get"
            yield InputProblem(("hits",), text)

    def _process_problems(self) -> Iterator[InputProblem]:
        if self.process is None and self.message_cpu is not None:
            yield InputProblem(("message_cpu",), "the service has no process; write a cpu step instead", is_idle=True)
        if self.process and BACKGROUND in (self.endpoints or ()):
            yield InputProblem(("endpoints", BACKGROUND), "is the background work of the process; rename it")

    def _slowdown_problems(self) -> Iterator[InputProblem]:
        if self.slowdown_counts == "all":
            return
        if not self.slowdown:
            yield InputProblem(("slowdown_counts",), "there is no slowdown; add it, or remove this key", is_idle=True)
        elif not isinstance(bounded(self.concurrency, self.limit), Threads):
            text = "no request waits for a worker; write concurrency: {threads: {workers: 64}}, or remove it"
            yield InputProblem(("slowdown_counts",), text, is_idle=True)

    def _limit_problems(self) -> Iterator[InputProblem]:
        kinds = [LIMITS[use.name] for use in self.limit]
        concurrency = bounded(self.concurrency, self.limit)
        is_only_code = self.process and not (self.cpu or self.steps or self.endpoints)
        idle = [kind.needs_queue() and not isinstance(concurrency, Threads) for kind in kinds]
        for number, kind in enumerate(kinds):
            place = ("limit", number) if isinstance(self.given["limit"], list) else ("limit",)
            if idle[number]:
                fixed = f"limit: [{{fixed: {{concurrent: 64, queue: 100}}}}, {kind.name}]"
                text = f"{kind.name} manages queued requests, and this service has no queue"
                text = f"{text}; write concurrency: {{threads: {{workers: 64}}}}, or {fixed}"
                yield InputProblem(("limit",) if all(idle) else place, text, is_idle=True)
            elif isinstance(self.concurrency, EventLoop) and self.limit[number].params.get("preempt"):
                text = "an event loop never preempts running work; remove it, or write another concurrency"
                yield InputProblem((*place, kind.name, "preempt"), text, is_idle=True)
            elif is_only_code and self.limit[number].params.get("preempt"):
                text = "only cpu steps are preempted, and self.cpu is not; remove it, or write the work as cpu: 5ms"
                yield InputProblem((*place, kind.name, "preempt"), text, is_idle=True)
        ordering = [kind.name for kind in kinds if kind.orders()]
        if len(ordering) > 1:
            text = f"got {listed(ordering)}, which each choose the next request; must be only one of them"
            yield InputProblem(("limit",), f"{text}; remove the others")

    def _autoscale_problems(self) -> Iterator[InputProblem]:
        """Yield the conflicts between an autoscaler's `min` and `max`, and `instances` or `spare`."""
        if self.autoscale is None or "max" not in self.autoscale.params:
            return
        most = self.autoscale.params["max"]
        least = self.autoscale.params.get("min", 0 if self.is_scaled_per_region else self.instances)
        if least > most:
            place = ("autoscale", *self.given["autoscale"])
            yield InputProblem(place, f"got min: {least} and max: {most}; must have min below max")
        elif self.is_scaled_per_region:
            pass  # the instances are checked once their regions are known
        elif self.initial_instances < least:
            text = f"its autoscaler starts with min: {least}; remove it, or lower min"
            yield InputProblem(("instances",), text, is_idle=True)
        elif self.initial_instances > most:
            yield InputProblem(
                ("instances",), f"got {self.initial_instances}; must be at most {most}, the max of its autoscaler"
            )
        if self.spare:
            text = f"its autoscaler has max: {most}, which sets the number of instances"
            yield InputProblem(("spare",), text, is_idle=True)
