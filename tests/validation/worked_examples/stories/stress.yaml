story: A neighbour wants the core
because: >
  From 1.07 on a neighbour wants as much as the process: 60 ms of work take 120 ms.
scenario:
  services: {api: {steps: [{cpu: 100ms}]}}
  failures: {f: {at: 1070ms, stress: app-1, cores: 1, for: 5s}}
trace: |
  1     users #0 asks api-1
  1     a connection to api-1 is dialled
  1.02  a connection to api-1 is open
  1.03  api-1 gets a request
  1.19  api-1 ends one: ok
  1.2   users #0 has ok
