# Source: https://github.com/paperclipai/paperclip/issues/12044
# Right: Two endpoints lock issues and runs in opposite order and deadlock.
scenario: lock-order
run: {duration: 1min, warmup: 5s, replications: 3}
stores: {pg: postgres}
x-a: &a [{lock: {store: pg, key: issues, steps: [{io: 20ms}, {lock: {store: pg, key: runs, steps: [{call: pg.write}]}}]}}]
services: {api: {endpoints: {checkout: *a, attach: [{lock: {store: pg, key: runs, steps: [{io: 20ms}, {lock: {store: pg, key: issues, steps: [{call: pg.write}]}}]}}]}}}
traffic: {users: {to: {api.checkout: 50%, api.attach: 50%}, arrivals: poisson(30/s), key: uniform(25), slo: {latency: 300ms}}}
variants:
  planted: {}
  cured: {services: {api: {endpoints: {attach: *a}}}}
