"""Generated systems of any size, for the tests and the benchmark of the system diagram."""

STOREFRONT = """\
scenario: storefront
run: {duration: 20s, warmup: 2s, replications: 1}
nodes: {app: {count: 4, zones: [a, b], cores: 4}}
defaults: {calls: {timeout: 300ms}}
stores: {orders_db: {postgres@17: {}}, jobs: {rabbitmq@4.3: {queues: {mail: {}}}}}
services:
  gateway: {nodes: app, instances: 2, steps: [{cpu: 0.3ms}, {call: web}]}
  web:
    nodes: app
    instances: 4
    steps: [{cpu: 1ms}, {parallel: [{call: catalog}, {call: recommend}]}, {call: cart}]
    calls: {recommend: {timeout: 100ms, retry: {attempts: 2}}}
  catalog: {nodes: app, instances: 2, steps: [{cpu: 1ms}, {call: product}]}
  product: {nodes: app, instances: 2, io: 10ms}
  recommend: {nodes: app, concurrency: {threads: {workers: 1, queue: 100}}, io: 20ms}
  cart: {nodes: app, instances: 2, steps: [{cpu: 1ms}, {call: payment}]}
  payment: {nodes: app, instances: 2, steps: [{call: orders_db.write}, {publish: jobs.mail}]}
  mailer: {nodes: app, io: 5ms, consume: {jobs.mail: {prefetch: 20}}}
traffic: {shoppers: {to: gateway, arrivals: constant(80/s), slo: {latency: 300ms}}}
"""
"""`recommend` can do 50 a second."""


def tree(services: int, calls: int = 3, slow: int | None = None, duration_s: int = 30, shared: int = 0) -> str:
    """Each service calls so many others, and those at the end all of the last `shared`. Number `slow` is too slow."""
    lines = [
        f"scenario: tree\nrun: {{duration: {duration_s}s, warmup: 1s, replications: 1}}",
        "nodes: {app: {count: 20, zones: [a, b], cores: 8}}\ndefaults: {calls: {timeout: 500ms}}\nservices:",
    ]
    own = services - shared
    for number in range(services):
        others = range(calls * number + 1, min(calls * (number + 1) + 1, own)) or range(own, services * (number < own))
        steps = ["{cpu: exponential(0.2ms)}", *["{io: 80ms}"] * (number == slow)]
        steps += [f"{{parallel: [{', '.join(f'{{call: service-{other}}}' for other in others)}]}}"] * bool(others)
        threads = "concurrency: {threads: {workers: 1, queue: 50}}, " * (number == slow)
        lines.append(f"  service-{number}: {{nodes: app, instances: 2, {threads}steps: [{', '.join(steps)}]}}")
    return "\n".join([*lines, "traffic: {users: {to: service-0, arrivals: poisson(50/s)}}", ""])
