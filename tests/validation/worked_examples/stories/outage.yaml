story: A zone loses power
because: >
  All hosts of zone b are dead in [1.5, 2.5): silence, as in the crash of a host. The request of 2 is given up at 2.1 and
  takes its connection along; the one of 3 dials.
requests: [1, 2, 3]
scenario:
  traffic: {users: {timeout: 200ms}}
  failures: {f: {at: 1500ms, outage: {zone: b}, for: 1s}}
trace: |
  1     users #0 asks api-1
  1     a connection to api-1 is dialled
  1.02  a connection to api-1 is open
  1.03  api-1 gets a request
  1.13  api-1 ends one: ok
  1.14  users #0 has ok
  2     users #1 asks api-1
  2.2   a connection to api-1 is left
  2.2   users #1 has timeout
  3     users #2 asks api-1
  3     a connection to api-1 is dialled
  3.02  a connection to api-1 is open
  3.03  api-1 gets a request
  3.13  api-1 ends one: ok
  3.14  users #2 has ok
