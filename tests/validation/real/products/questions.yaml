# Design questions that were measured on real programs; data/products.json has the measurements and the configurations.
# Each is a scenario with two variants. It names the products, and adds only what their configurations have.

x-web: &web {instances: 3, io: &work {gamma: {mean: 100ms, cv: 0.5}}}
x-small-web: &small_web {instances: 2, concurrency: {threads: 2}, io: *work}
x-nginx: &nginx {profile: nginx, steps: [{call: web}]}
x-haproxy: &haproxy
  profile: haproxy
  steps: [{call: web}]
  calls: {web: {timeout: 50s, health: haproxy, transport: {haproxy: {connect_timeout: 5s}}}}
x-users: &users {to: proxy, arrivals: poisson(40/s), timeout: 1s}
x-spike: &spike {spike: {base: 25/s, peak: 60/s, at: 10s, for: 8s}}
x-grpc-server: &grpc_server {profile: grpc-python, concurrency: {threads: {workers: 4}}, io: *work}
x-grpc-users: &grpc_users {profile: grpc-python, to: web, arrivals: *spike, timeout: 1s}
x-short-freeze: &short_freeze {freeze: {pause: web-1, at: 10s, for: 10s}}
x-long-freeze: &long_freeze {freeze: {pause: web-1, at: 10s, for: 25s}}
x-kill: &kill {kill: {crash: web-1, at: 10s, for: 15s}}
x-restarts: &restarts {restart: {rolling_restart: web, at: 6s, every: 10s, for: 2s}}

01-nginx-freeze:
  services: {proxy: *nginx, web: *web}
  traffic: {users: *users}
  failures: *short_freeze
  variants: {round_robin: {}, least_conn: {services.proxy.calls.web.balance: nginx_least_conn}}
02-haproxy-freeze:
  services: {proxy: *haproxy, web: *web}
  traffic: {users: *users}
  failures: *short_freeze
  variants: {roundrobin: {}, leastconn: {services.proxy.calls.web.balance: haproxy_leastconn}}
03-kill-nginx-or-haproxy:
  services: {proxy: *nginx, web: *web}
  traffic: {users: {<<: *users, timeout: 5s}}
  failures: *kill
  variants: {nginx: {}, haproxy: {services.proxy: *haproxy}}
04-fast-failure:
  services: {proxy: *nginx, web: *web}
  traffic: {users: *users}
  failures: {broken: {errors: web-3, at: 10s}}
  variants: {round_robin: {}, least_conn: {services.proxy.calls.web.balance: nginx_least_conn}}
05-max-fails:
  services: {proxy: {<<: *nginx, calls: {web: {timeout: 400ms}}}, web: {instances: 3, io: exponential(100ms)}}
  traffic: {users: {<<: *users, timeout: 2s}}
  variants: {default: {}, never_down: {services.proxy.calls.web.balance: {nginx_round_robin: {max_fails: 0}}}}
06-gunicorn:
  services: {web: {profile: gunicorn, concurrency: {threads: 4}, io: *work}}
  traffic: {users: {to: web, arrivals: *spike, timeout: 1s}}
  variants: {sync: {}, gthread: {services.web.profile: gunicorn-gthread}}
07-maxconn:
  services: {proxy: *haproxy, web: *small_web}
  traffic: {users: {<<: *users, arrivals: *spike}}
  variants: {unlimited: {}, maxconn: {services.proxy.calls.web.limit: {haproxy: {maxconn: 2, wait: 500ms}}}}
08-grpc-restart:
  services: {web: {<<: *grpc_server, instances: 3}}
  traffic: {users: {<<: *grpc_users, arrivals: poisson(30/s)}}
  failures: *restarts
  variants: {pick_first: {}, round_robin: {traffic.users.balance: round_robin}}
09-nginx-retries:
  services: {proxy: {<<: *nginx, calls: {web: {timeout: 1s}}}, web: *small_web}
  traffic: {users: {to: proxy, arrivals: *spike, timeout: 3s}}
  variants: {default: {}, no_retry: {services.proxy.calls.web.retry: none}}
10-graceful:
  services: {proxy: *haproxy, web: {profile: uvicorn, instances: 3, io: {gamma: {mean: 300ms, cv: 0.5}}}}
  traffic: {users: {<<: *users, timeout: 2s}}
  defaults: {calls: {retry: haproxy}}  # option redispatch
  failures: *restarts
  variants: {abrupt: {}, graceful: {failures.restart.graceful: true}}
11-etcd-lease:
  services: {web: *web}
  traffic: {users: {<<: *users, to: web}}
  registry: {etcd@3.4: {members: 1, lease: 10s}}
  failures: *kill
  variants: {lease_10s: {}, lease_3s: {registry: {etcd@3.4: {lease: 3s}}}}
12-caddy-kill:
  services: {proxy: {profile: caddy, steps: [{call: web}]}, web: *web}
  traffic: {users: *users}
  failures: *kill
  variants: {random: {}, least_conn: {services.proxy.calls.web.balance: least_outstanding}}
13-nginx-restart-pace:
  services: {proxy: *nginx, web: *web}
  traffic: {users: *users}
  failures: *restarts
  variants: {every_3s: {failures.restart.every: 3s}, every_12s: {failures.restart.every: 12s}}
14-haproxy-httpchk:
  services: {proxy: *haproxy, web: *web}
  traffic: {users: *users}
  failures: *long_freeze
  variants: {tcp_check: {}, http_check: {services.proxy.calls.web.health: {haproxy: {endpoint: health}}}}
15-grpc-overload:
  services: {web: *grpc_server}
  traffic: {users: *grpc_users}
  variants: {unlimited: {}, limit_8: {services.web.concurrency.threads.queue: 4}}
16-nginx-read-timeout:
  services: {proxy: *nginx, web: *web}
  traffic: {users: *users}
  failures: *long_freeze
  variants: {default: {}, read_2s: {services.proxy.calls.web.timeout: 2s}}
17-haproxy-short-restart:
  services: {proxy: *haproxy, web: *web}
  traffic: {users: {<<: *users, timeout: 5s}}
  failures: *restarts
  variants: {default: {}, retries_0: {services.proxy.calls.web.retry: none}}
18-grpc-tight-limit:
  services: {web: *grpc_server}
  traffic: {users: *grpc_users}
  variants: {unlimited: {}, limit_5: {services.web.concurrency.threads.queue: 1}}
19-controls:  # two separate systems, which test what nginx does when its client leaves
  services: {proxy: *nginx, web: *web}
  traffic: {users: *users}
  variants:
    ignore_abort: {services.proxy.when_caller_leaves: continue, services.proxy.calls.web.timeout: 2s, failures: *long_freeze}
    overload: {services.web: *small_web, traffic.users.arrivals: *spike}
