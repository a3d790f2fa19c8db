story: A process crashes with a request in it
because: >
  Killed at 1.1, it closes its sockets: the reset takes 10 ms. The request of 2 dials anew, is refused at 2.02; that of 3
  finds the process up again.
requests: [1, 2, 3]
scenario:
  failures: {f: {at: 1100ms, crash: api-1, for: 1500ms}}
trace: |
  1     users #0 asks api-1
  1     a connection to api-1 is dialled
  1.02  a connection to api-1 is open
  1.03  api-1 gets a request
  1.1   api-1 ends one: killed
  1.11  a connection to api-1 is left
  1.11  users #0 has reset
  2     users #1 asks api-1
  2     a connection to api-1 is dialled
  2.02  a connection to api-1 is left
  2.02  users #1 has refused
  3     users #2 asks api-1
  3     a connection to api-1 is dialled
  3.02  a connection to api-1 is open
  3.03  api-1 gets a request
  3.13  api-1 ends one: ok
  3.14  users #2 has ok
