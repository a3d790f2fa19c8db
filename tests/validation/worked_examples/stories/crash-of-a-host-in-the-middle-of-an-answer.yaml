story: A host dies while it sends a long answer
because: >
  100 kB are 69 segments: 10 of them leave at 1.13, 20 at 1.15, the other 39 at 1.17. The host dies at 1.16: the last never
  leave, and the caller waits for its 5 s.
scenario:
  services: {api: {response: 100kB}}
  traffic: {users: {timeout: 5s}}
  failures: {f: {at: 1160ms, crash: app-1, for: 1s}}
trace: |
  1     users #0 asks api-1
  1     a connection to api-1 is dialled
  1.02  a connection to api-1 is open
  1.03  api-1 gets a request
  1.13  api-1 ends one: ok
  6     a connection to api-1 is left
  6     users #0 has timeout
