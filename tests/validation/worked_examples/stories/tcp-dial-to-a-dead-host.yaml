story: SYNs to a dead host are repeated five times after 1 s, and then after 2 s
because: >
  SYNs leave at 1, 2, 3, 4, 5, 6 and 8; the host is up from 7 s on, so that the last one gets through.
scenario:
  failures: {f: {at: 500ms, crash: app-1, for: 6500ms}}
trace: |
  1     users #0 asks api-1
  1     a connection to api-1 is dialled
  8.02  a connection to api-1 is open
  8.03  api-1 gets a request
  8.13  api-1 ends one: ok
  8.14  users #0 has ok
