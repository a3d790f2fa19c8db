story: Two processes are restarted, one after the other
because: >
  api-1 is down in [0.5, 1.2), api-2 in [2.5, 3.2). Requests take turns: those of 1 and 3 go to api-1, those of 2 and 4 to
  api-2. The first is refused; nothing else meets a process that is down.
requests: [1, 2, 3, 4]
scenario:
  services: {api: {instances: 2}}
  failures: {f: {at: 500ms, rolling_restart: api, every: 2s, for: 700ms}}
trace: |
  1     users #0 asks api-1
  1     a connection to api-1 is dialled
  1.02  a connection to api-1 is left
  1.02  users #0 has refused
  2     users #1 asks api-2
  2     a connection to api-2 is dialled
  2.02  a connection to api-2 is open
  2.03  api-2 gets a request
  2.13  api-2 ends one: ok
  2.14  users #1 has ok
  3     users #2 asks api-1
  3     a connection to api-1 is dialled
  3.02  a connection to api-1 is open
  3.03  api-1 gets a request
  3.13  api-1 ends one: ok
  3.14  users #2 has ok
  4     users #3 asks api-2
  4     a connection to api-2 is left
  4     a connection to api-2 is dialled
  4.02  a connection to api-2 is open
  4.03  api-2 gets a request
  4.13  api-2 ends one: ok
  4.14  users #3 has ok
