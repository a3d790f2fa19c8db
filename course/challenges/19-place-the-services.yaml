title: Place three services on four machines
topic: placement
difficulty: medium
task: >-
  Players send 60 requests a second. Each needs 38 ms of work in the service game, and 2 ms in scores. Every 10 s,
  replays renders a batch of videos, which may wait or fail. A machine has two cores, and costs 100 a month. Keep the
  players' requests fast, also while a machine or a zone is down
goal: players.p95 < 90ms and players.errors < 1%
budget: cost < 450
may_change:
  - nodes.main.count=1..12
  - nodes.main.zones=[[a], [a, b], [a, b, c]]
  - services.*.nodes=[main, extra]
  - services.*.instances=1..6
faults:
  - {kind: node_crash, for: 20s}
  - {kind: zone_outage, for: 20s}
prediction:
  question: >-
    game runs on two of the three machines of the group main, and scores on extra-1. That machine is down for 20 of the
    80 measured seconds. What share of the players' requests fails?
  metric: players.errors
  explanation: >-
    It runs the only instance of scores, which every request needs. So all requests fail for a quarter of the time,
    although every instance of game is healthy
hints:
  - For each machine and each zone, list what dies with it. Is another instance of game and of scores left?
  - Which service may fail, and which one harms its neighbors? You cannot pay for a fifth machine
  - The players need 2.4 cores, so two machines must remain. A machine helps only if an instance of game runs on it
  - Try replays on extra, and three instances each of game and scores on three main machines in three zones
explanation: >-
  The single machine suits replays, which may fail but disturbs its neighbors, and not scores, which every request
  needs. The players need 2.4 cores, so two machines must survive any fault, each with an instance of game. With only
  three machines to pay for, that takes three zones. scores is small, and shares them
scenario: |
  run: {duration: 85s, warmup: 5s}
  prices: {nodes: {main: 100/month, extra: 100/month}}
  nodes:
    main: {count: 3, zones: [a, b], cores: 2}
    extra: {count: 1, zones: [a], cores: 2}
  services:
    game:
      nodes: main
      instances: 2
      steps: [{call: scores}, {cpu: 38ms}]
      calls: {scores: {timeout: 200ms, retry: {attempts: 3, server: another}, health: &checks {haproxy: {interval: 500ms}}}}
    scores: {nodes: extra, instances: 1, cpu: 2ms}
    replays: {nodes: main, instances: 1, cpu: 1s}
  traffic:
    players:
      to: game
      arrivals: poisson(60/s)
      timeout: 1s
      retry: {attempts: 3, server: another}
      health: *checks
    editors: {to: replays, arrivals: {every: {period: 10s, requests: 10, within: 200ms}}, timeout: 20s}
  failures:
    extra-1 is down: {at: 25s, crash: extra-1, for: 20s}
