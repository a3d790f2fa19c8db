# A game backend: 30,000 players hold connections through Envoy to Go servers, which Consul checks.
scenario: arena
run: {duration: 20s, warmup: 5s, replications: 3}
nodes:
  edge: {count: 3, cores: 2, zones: [a, b, c]}
  game: {count: 6, cores: 2, zones: [a, b, c]}
  lobby: {count: 3, cores: 2, zones: [a, b, c]}
  control: {count: 3, zones: [a, b, c]}
  data: {count: 2, cores: 4, zones: [a, b]}
  mem: {count: 1, cores: 2, zones: [a]}
network:
  across_zones: {latency: 0.5ms}
  between:
    - {zones: [internet, a], latency: 15ms}
    - {zones: [internet, b], latency: 15ms}
    - {zones: [internet, c], latency: 15ms}
defaults: {traffic: {from: {zone: internet}}}
registry: {consul: {nodes: control, interval: 5s, failures_before_critical: 3}}
stores:
  hot: {redis: {nodes: mem}}
  db: {postgres: {nodes: data, read_cpu: 2ms}}
services:
  proxy:
    profile: envoy
    nodes: edge
    instances: 3
    endpoints:
      connect: [{call: session.connect}]
      action: [{call: session.action}]
      find: [{call: match}]
  session:
    profile: go-net-http
    nodes: game
    instances: 6
    endpoints:
      connect: [{cpu: 1ms}]
      action: [{cpu: exponential(2ms)}, {cached: {in: hot, hits: 90%, steps: [{call: db.read}]}}]
  match: {profile: go-net-http, nodes: lobby, instances: 3, cpu: exponential(20ms)}
traffic:
  players:
    to: proxy.connect
    arrivals: {closed: {users: 30000, think: exponential(5min)}}
    timeout: 2s
    long_lived: {backend: session}
  actions: {to: proxy.action, arrivals: poisson(3000/s), over: players, timeout: 1s}
  matchmaking: {to: proxy.find, arrivals: poisson(100/s), timeout: 2s}
