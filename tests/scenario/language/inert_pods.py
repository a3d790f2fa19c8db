"""Cases for probes, the end of pods, and autoscalers."""

from tests.scenario.language.inert_cases import Case, case

PROBED = """\
scenario: s
run: {duration: 4s, warmup: 0s, drain: 1s, window: 1s}
services:
  api:
    endpoints: {main: [{io: 300ms}], ping: [{io: 1ms}]}
    start: {boot: 100ms}
    liveness_probe: {period: 400ms, timeout: 200ms, endpoint: main}
    stop: {pre_stop: 100ms}
traffic: {users: {to: api.main, arrivals: poisson(20/s)}}
"""
READY = """\
scenario: s
run: {duration: 12s, warmup: 0s, drain: 1s, window: 1s}
registry: {kubernetes: {servers: 1}}
services:
  api:
    endpoints: {main: [{io: 300ms}], ping: [{fail: 100%}]}
    readiness_probe: {period: 500ms}
traffic: {users: {to: api.main, arrivals: poisson(20/s)}}
failures: {x: {at: 1s, pause: api-1, for: 3s}, y: {at: 7s, restart: api-1, for: 1s}}
"""
READINESS = "services.api.readiness_probe"
API, PROBE = "services.api", "services.api.liveness_probe"
SCALED = """\
scenario: s
run: {duration: 100s, warmup: 0s, drain: 1s, window: 100s}
stores: {jobs: {rabbitmq: {queues: {mail: {}}}}}
services:
  front: {steps: [{publish: jobs.mail}]}
  api: {cpu: 500ms, concurrency: {threads: {workers: 1}}, consume: {jobs.mail: {prefetch: 1}}}
traffic: {users: {to: front, arrivals: {spike: {base: 0/s, peak: 3/s, at: 10s, for: 40s}}}}
"""
CALLED = """\
scenario: s
run: {duration: 100s, warmup: 0s, drain: 1s, window: 100s}
services: {api: {cpu: 500ms, concurrency: {threads: {workers: 1}}}}
traffic: {users: {to: api, arrivals: {spike: {base: 0/s, peak: 3/s, at: 10s, for: 40s}}}}
"""
BEHAVIOR = f"{API}.autoscale.kubernetes.behavior"
UP, POLICIES = f"{BEHAVIOR}.scale_up", f"{BEHAVIOR}.scale_up.policies"
ONE, TWO = "{type: pods, value: 1, period: 1min}", "{type: pods, value: 2, period: 1min}"
HPA = f"{{kubernetes: {{max: 9, cpu: 20%, behavior: {{scale_up: {{policies: [{ONE}, {TWO}]}}}}}}}}"
BEHAVING = CALLED.replace("cpu: 500ms", f"cpu: 500ms, autoscale: {HPA}")

PODS: dict[str, Case] = {
    "ServiceForm.liveness_probe": case(PROBED, PROBE, "none"),
    "ServiceForm.startup_probe": case(PROBED, f"{API}.startup_probe", "{period: 50ms, failures: 1}"),
    "ContainerProbe.period": case(PROBED, f"{PROBE}.period", "300ms"),
    "ContainerProbe.timeout": case(PROBED, f"{PROBE}.timeout", "1s"),
    "ContainerProbe.failures": case(PROBED, f"{PROBE}.failures", "2"),
    "ContainerProbe.initial_delay": case(PROBED, f"{PROBE}.initial_delay", "2s"),
    "ContainerProbe.endpoint": case(PROBED, f"{PROBE}.endpoint", "ping", "none"),
    "ServiceForm.readiness_probe": case(READY, READINESS, "none"),
    "ReadinessProbe.period": case(READY, f"{READINESS}.period", "2s"),
    "ReadinessProbe.timeout": case(READY, f"{READINESS}.timeout", "200ms"),
    "ReadinessProbe.failures": case(READY, f"{READINESS}.failures", "1"),
    "ReadinessProbe.successes": case(READY, f"{READINESS}.successes", "4"),
    "ReadinessProbe.initial_delay": case(READY, f"{READINESS}.initial_delay", "2s"),
    "ReadinessProbe.endpoint": case(READY, f"{READINESS}.endpoint", "ping", "none"),
    "ServiceForm.stop": case(PROBED, f"{API}.stop", "null"),
    "Stop.pre_stop": case(PROBED, f"{API}.stop.pre_stop", "500ms"),
    "Stop.on_sigterm": case(PROBED, f"{API}.stop.on_sigterm", "exit", "ignore"),
    "Stop.grace": case(PROBED, f"{API}.stop.grace", "50ms"),
    "Behavior.scale_up": case(BEHAVING, UP, "{select_policy: disabled}"),
    "Behavior.scale_down": case(BEHAVING, f"{BEHAVIOR}.scale_down", "{window: 0s}"),
    "ScalingRules.window": case(BEHAVING, f"{UP}.window", "1min"),
    "ScalingRules.policies": case(BEHAVING, POLICIES, f"[{ONE}]"),
    "ScalingRules.select_policy": case(BEHAVING, f"{UP}.select_policy", "min", "disabled"),
    "ScalingRules.tolerance": case(BEHAVING, f"{UP}.tolerance", "9"),
    "ScalingPolicy.type": case(BEHAVING, f"{POLICIES}.1.type", "percent"),
    "ScalingPolicy.value": case(BEHAVING, f"{POLICIES}.1.value", "3"),
    "ScalingPolicy.period": case(BEHAVING, f"{POLICIES}.1.period", "15s"),
}
DRAINED = """\
scenario: s
run: {duration: 30s, warmup: 0s, drain: 1s, window: 1s}
nodes: {app: {count: 3}}
services:
  api: {nodes: app, instances: 3, cores: 1, cpu: 300ms, start: {boot: 2s}}
traffic: {users: {to: api, arrivals: poisson(5/s)}}
failures: {x: {at: 1s, drain: app, for: 3s}}
"""
BUDGET, GROWTH = f"{API}.disruption_budget", "nodes.app.autoscale"
STRICT, GROWS = f"{BUDGET}={{min_available: 3}}", f"{GROWTH}={{max: 4, provision: 1s, scan: 1s}}"
BRIEF = f"{GROWS};{GROWTH}.provision=5s;failures.x.drain=app-1;failures.x.for=1500ms"
AGAIN = "failures.y={at: 20s, drain: app-2, for: 5s}"
PODS |= {
    "DrainForm.at": case(DRAINED, "failures.x.at", "5s"),
    "DrainForm.for": case(DRAINED, "failures.x.for", "1s", "null"),
    "DrainForm.repeat": case(DRAINED, "failures.x.repeat", "20s", "25s"),
    "DrainForm.drain": case(DRAINED, "failures.x.drain", "app-2"),
    "DrainForm.at_once": case(DRAINED, "failures.x.at_once", "2", "3"),
    "DrainForm.force_after": case(DRAINED, "failures.x.force_after", "1s", "9s", also=STRICT),
    "ServiceForm.disruption_budget": case(DRAINED, BUDGET, "{max_unavailable: 1}", "{min_available: 3}"),
    "DisruptionBudget.min_available": case(DRAINED, f"{BUDGET}.min_available", "2", "100%"),
    "DisruptionBudget.max_unavailable": case(DRAINED, f"{BUDGET}.max_unavailable", "0", "10%"),
    "PoolForm.autoscale": case(DRAINED, GROWTH, "{max: 4, provision: 1s, scan: 1s}"),
    "Growth.max": case(DRAINED, f"{GROWTH}.max", "5", also=f"{GROWS};failures.x.at_once=2"),
    "Growth.provision": case(DRAINED, f"{GROWTH}.provision", "2s", also=GROWS),
    "Growth.scan": case(DRAINED, f"{GROWTH}.scan", "100ms", also=GROWS),
    "Growth.unneeded": case(DRAINED, f"{GROWTH}.unneeded", "1s", also=f"{BRIEF};{AGAIN}"),
}
HURRIED = "{scale_down: {window: 0s}}"
OF_CALLS = {
    "kubernetes@1.35": (
        (
            {"max": "9", "cpu": "90%"},
            {"requests": "0.5/s", "workers": "20%", "queue": "1", "tolerance": "9", "behavior": HURRIED},
        ),
    ),
    "lambda": (({"max": "4"}, {"min": "2", "max": "1", "idle": "5s"}),),
    "knative@1.18": (
        (
            {"max": "4", "target": "5"},
            {"min": "2", "max": "2", "metric": "rps", "target": "1", "utilization": "20%", "window": "6s"},
        ),
        ({"max": "4", "target": "1", "window": "6s"}, {"scale_down_delay": "1min"}),
    ),
}
OF_QUEUES = {
    "keda@2.17": (
        (
            {"max": "4", "queue": "5", "cooldown": "1min"},
            {"min": "2", "max": "2", "queue": "1", "cooldown": "1s", "behavior": HURRIED},
        ),
        ({"max": "4", "queue": "5", "cooldown": "1s"}, {"activation": "999", "polling": "1s"}),
    ),
}
