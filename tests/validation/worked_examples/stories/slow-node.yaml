story: A node runs at a quarter of its speed
because: >
  100 ms of work begin at 1.03; 40 ms of them are done by 1.07, the other 60 ms take 240 ms.
scenario:
  services: {api: {steps: [{cpu: 100ms}]}}
  failures: {f: {at: 1070ms, slow: app-1, factor: 0.25, for: 5s}}
trace: |
  1     users #0 asks api-1
  1     a connection to api-1 is dialled
  1.02  a connection to api-1 is open
  1.03  api-1 gets a request
  1.31  api-1 ends one: ok
  1.32  users #0 has ok
