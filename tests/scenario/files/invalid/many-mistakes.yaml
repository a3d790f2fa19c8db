# expect: 17: run.seeds: unknown key seeds; allowed here: …; did you mean seed?
# expect: 17: run.warmup: got 2min in a run of 1min; must be shorter; write e.g. warmup: 6s
# expect: 19: nodes.app.count: got 0; must be an integer from 1 to 100,000; write e.g. count: 6
# expect: 22: services.api.nodes: got the unknown nodes ap; must be app; did you mean app?
# expect: 23: services.api.instances: got -1; must be an integer from 1 to 100,000; write e.g. instances: 3
# expect: 25: services.api.steps[0].cpu: got 5, which has no unit; write 5ms or 5s
# expect: 26: services.api.steps[1].call: got the unknown service crt; must be one of api, cart or loop; did you mean cart?
# expect: 27: services.api.steps[2].call: got the unknown endpoint cart.raed; must be cart.main
# expect: 29: services.cart.cpu: got the unknown distribution exponental; must be one of …; did you mean exponential?
# expect: 30: services.loop.endpoints.a: a request here never ends: it always makes the calls loop.a → loop.b → loop.a; remove one of them, or put it into a choose beside other branches
# expect: 32: traffic.users.arrivals: got 100, which has no unit; write 100/s or 100/min
# expect: 32: traffic.users.to: got weights that add up to 110%; must add up to 100%; lower some of them
# expect: 33: traffic.robots.to: got the unknown service apy; must be one of api, cart or loop; did you mean api?
# expect: 33: traffic.robots.from.vertex: got a vertex, but the network has no topology; …
# expect: 35: failures.boom.at: got -5s; must be a time of at least 0s; write e.g. at: 40s
scenario: s
run: {duration: 1min, warmup: 2min, seeds: 3}
nodes:
  app: {count: 0, zones: [a, b]}
services:
  api:
    nodes: ap
    instances: -1
    steps:
      - cpu: 5
      - call: crt
      - call: cart.raed
  cart:
    cpu: exponental(5ms)
  loop: {endpoints: {a: [{call: loop.b}], b: [{call: loop.a}]}}
traffic:
  users: {to: {api: 90%, loop.a: 20%}, arrivals: poisson(100)}
  robots: {to: apy, arrivals: poisson(1/s), from: {vertex: c}}
failures:
  boom: {at: -5s, crash: cart-2}
