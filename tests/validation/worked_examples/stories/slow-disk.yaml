story: A disk works at half its speed
because: >
  An access of 100 ms begins at 1.03; 40 ms are done by 1.07, the other 60 ms take 120 ms.
scenario:
  nodes: {app: {disk: {access: 100ms}}}
  services: {api: {steps: [{disk: 4kB}]}}
  failures: {f: {at: 1070ms, slow_disk: app-1, factor: 0.5, for: 5s}}
trace: |
  1     users #0 asks api-1
  1     a connection to api-1 is dialled
  1.02  a connection to api-1 is open
  1.03  api-1 gets a request
  1.19  api-1 ends one: ok
  1.2   users #0 has ok
