story: Messages between the zones take 50 ms more
because: >
  Each message takes 60 ms instead of 10 ms: SYN, SYN-ACK, request, answer.
scenario:
  failures: {f: {at: 500ms, latency: 50ms, between: [{zone: a}, {zone: b}], for: 5s}}
trace: |
  1     users #0 asks api-1
  1     a connection to api-1 is dialled
  1.12  a connection to api-1 is open
  1.18  api-1 gets a request
  1.28  api-1 ends one: ok
  1.34  users #0 has ok
