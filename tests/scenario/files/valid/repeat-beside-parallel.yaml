# resolves: step("api").times == 2
# A branch of parallel is a task of its own, which counts its repeats anew.
scenario: s
services:
  api:
    steps:
      - repeat:
          times: 2
          steps:
            - parallel:
                - {repeat: {times: 2, steps: [{repeat: {times: 2, steps: [{repeat: {times: 2, steps: [{repeat: {times: 2, steps: [{io: 1ms}]}}]}}]}}]}}
traffic:
  users: {to: api, arrivals: poisson(100/s)}
run: {duration: 1s}
