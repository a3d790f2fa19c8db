story: A connection that has been idle for too long is not used again
because: >
  The first is idle from 1.14 on. At 2 that is 860 ms, more than 500 ms: it is left, and another one dialled.
requests: [1, 2]
scenario:
  network: {transport: {tcp: {idle_timeout: 500ms}}}
trace: |
  1     users #0 asks api-1
  1     a connection to api-1 is dialled
  1.02  a connection to api-1 is open
  1.03  api-1 gets a request
  1.13  api-1 ends one: ok
  1.14  users #0 has ok
  2     users #1 asks api-1
  2     a connection to api-1 is left
  2     a connection to api-1 is dialled
  2.02  a connection to api-1 is open
  2.03  api-1 gets a request
  2.13  api-1 ends one: ok
  2.14  users #1 has ok
