# resolves: [(w.client, w.service) for w in m.components[0].watches] == [("web", "api"), ("source:users", "web")]
# resolves: m.components[0].watches[0].check == HealthCheck("haproxy@2.6", 1, 0.5, 1, 1, 2, 2, "live")
# resolves: m.components[0].watches[1].check == HealthCheck("nginx-plus@r31", 5, 5, 5, 60, 1, 1)
# resolves: [(p.client, p.service, p.endpoint, p.policy.timeout_s) for p in m.probes] == [("web", "api", "live", 1)]
# resolves: source("users").policy.health.system == "nginx-plus@r31"
# resolves: source("others").policy.health is None
scenario: s
defaults:
  calls: {health: {haproxy@2.6: {interval: 1s, fast_interval: 500ms, fall: 2, endpoint: live}}}
services:
  web: {instances: 2, steps: [{call: api.main}]}
  api: {instances: 2, endpoints: {main: [{cpu: 1ms}], live: [{cpu: 10us}]}}
traffic:
  users: {to: web, arrivals: poisson(100/s), health: nginx-plus@r31}
  others: {to: web, arrivals: poisson(10/s)}
