# resolves: service("api").endpoints[0].steps[0].key == "sessions"
scenario: s
services:
  api:
    steps:
      - mutex: {key: sessions, wait: 50ms, steps: [{cpu: 1ms}]}
traffic:
  users: {to: api, arrivals: poisson(1/s)}
