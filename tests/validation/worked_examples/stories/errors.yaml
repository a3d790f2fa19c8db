story: A process answers with errors for a while
because: >
  The fault lasts [1.1, 1.5). The request of 1 is already in work, and succeeds. That of 1.2 arrives at 1.21 and fails at
  once, without the 100 ms of its handler. The connection stays open, so the request of 2 uses it.
requests: [1, 1.2, 2]
scenario:
  failures: {f: {at: 1100ms, errors: api-1, for: 400ms}}
trace: |
  1     users #0 asks api-1
  1     a connection to api-1 is dialled
  1.02  a connection to api-1 is open
  1.03  api-1 gets a request
  1.13  api-1 ends one: ok
  1.14  users #0 has ok
  1.2   users #1 asks api-1
  1.21  api-1 gets a request
  1.21  api-1 ends one: error
  1.22  users #1 has error
  2     users #2 asks api-1
  2.01  api-1 gets a request
  2.11  api-1 ends one: ok
  2.12  users #2 has ok
