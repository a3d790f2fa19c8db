# Design questions that were forecast first, and then measured by measure.py. data/new-products.json has both.

x-work: &work {gamma: {mean: 100ms, cv: 0.5}}
x-web: &web {profile: uvicorn, instances: 3, io: *work}
x-haproxy: &haproxy
  profile: haproxy
  steps: [{call: web}]
  calls: {web: {timeout: 50s, health: haproxy, transport: {haproxy: {connect_timeout: 5s}}}}
x-spike: &spike {spike: {base: 25/s, peak: 60/s, at: 10s, for: 8s}}
x-outages: &outages {restart: {rolling_restart: web, at: 6s, every: 11s, for: 8s}}
x-jobs: &jobs
  stores: {broker: {rabbitmq: {queues: {celery: {}}}}}
  services:
    web: {steps: [{publish: broker.celery}]}
    worker: {profile: celery, instances: 2, concurrency: {threads: 8}, consume: {broker.celery: {}}, io: {gamma: {mean: 3s, cv: 0.5}}}
  traffic: {users: {to: web, arrivals: poisson(4/s)}}

celery-grace:
  <<: *jobs
  failures: {deploy: {rolling_restart: worker, graceful: true, at: 10s, every: 15s, for: 2s}}
  variants: {grace_2s: {services.worker.stop.grace: 2s}, grace_10s: {services.worker.stop.grace: 10s}}
celery-crash:
  <<: *jobs
  failures: {crash: {rolling_restart: worker, at: 10s, every: 15s, for: 2s}}
  variants: {default: {}, acks_late: {services.worker.consume: {broker.celery: {ack: after}}}}
consul-interval:
  services: {web: *web}
  registry: {consul: {servers: 1, interval: 5s}}
  traffic: {users: {to: web, arrivals: poisson(40/s), timeout: 1s}}
  failures: *outages
  variants: {every_5s: {}, every_1s: {registry.consul.interval: 1s}}
keep-alive-pool:
  services: {proxy: {profile: nginx, steps: [{call: web}]}, web: *web}
  traffic: {users: {to: proxy, arrivals: poisson(40/s), timeout: 1s, transport: {tcp: {max_connections: 100, idle_timeout: 5s}}}}
  failures: {freeze: {pause: web-1, at: 10s, for: 10s}}
  variants: {pool_100: {}, pool_8: {traffic.users.transport.tcp.max_connections: 8}}
three-tiers-go:
  services:
    proxy: {profile: nginx, steps: [{call: api}]}
    api: {profile: go-net-http, steps: [{call: web}]}
    web: {profile: go-net-http, concurrency: {threads: 4}, io: *work}
  traffic: {users: {to: proxy, arrivals: *spike, timeout: 1s}}
  variants: {default: {}, ignore_abort: {services.proxy.when_caller_leaves: continue}}
three-tiers-python:
  services:
    proxy: {profile: caddy, steps: [{call: api}]}
    api: {profile: gunicorn-gthread, concurrency: {threads: 8}, steps: [{call: web, transport: {tcp: {max_idle: 0}}}]}
    web: *web
  traffic: {users: {to: proxy, arrivals: poisson(30/s), timeout: 1s}}
  failures: {freeze: {pause: web-1, at: 10s, for: 10s}}
  variants: {no_timeout: {}, timeout_400ms: {services.api.steps.0.timeout: 400ms}}
haproxy-leastconn-outage:
  services: {proxy: *haproxy, web: *web}
  traffic: {users: {to: proxy, arrivals: poisson(40/s), timeout: 5s}}
  failures: *outages
  variants: {roundrobin: {}, leastconn: {services.proxy.calls.web.balance: haproxy_leastconn}}
haproxy-abortonclose:
  services: {proxy: *haproxy, web: {<<: *web, instances: 2}}
  defaults: {calls: {limit: {haproxy: {maxconn: 2}}}}
  traffic: {users: {to: proxy, arrivals: *spike, timeout: 1s}}
  variants: {default: {}, abortonclose: {services.proxy.when_caller_leaves: stop}}
