# Right: Answers of 30 kB go in 21 UDP datagrams, so 0.5 % packet loss loses a tenth of them.
scenario: udp-fragments
run: {duration: 1min, warmup: 5s, replications: 3}
network: {across_zones: {latency: 1ms, loss: 0.5%}}
services: {web: {zone: a, steps: [{call: kv}], calls: {kv: {transport: udp, timeout: 500ms}}}, kv: {zone: b, io: 1ms, response: 30kB}}
traffic: {users: {to: web, arrivals: poisson(50/s), slo: {latency: 500ms}}}
variants:
  planted: {}
  cured: {services: {web: {calls: {kv: {transport: tcp}}}}}
