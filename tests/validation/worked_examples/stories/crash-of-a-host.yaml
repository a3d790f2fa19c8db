story: A host crashes with a request in it, and comes back
because: >
  Dead in [1.1, 4.9): nobody is told that #0 is lost, and nothing is left to be sent again (it had been acknowledged): the
  caller waits for its 30 s. The other requests dial: #1 at 2, 3, 4 and 5, #2 at 3.5, 4.5 and 5.5. Whoever waits takes the first
  connection that is free: #2 has #1's at 5.14, and the one dialled for it is open for nobody.
requests: [1, 2, 3.5]
scenario:
  traffic: {users: {timeout: 30s}}
  failures: {f: {at: 1100ms, crash: app-1, for: 3800ms}}
trace: |
  1     users #0 asks api-1
  1     a connection to api-1 is dialled
  1.02  a connection to api-1 is open
  1.03  api-1 gets a request
  1.1   api-1 ends one: killed
  2     users #1 asks api-1
  2     a connection to api-1 is dialled
  3.5   users #2 asks api-1
  3.5   a connection to api-1 is dialled
  5.02  a connection to api-1 is open
  5.03  api-1 gets a request
  5.13  api-1 ends one: ok
  5.14  users #1 has ok
  5.15  api-1 gets a request
  5.25  api-1 ends one: ok
  5.26  users #2 has ok
  5.52  a connection to api-1 is open
  31    a connection to api-1 is left
  31    users #0 has timeout
