story: A process is killed while a request is on its way to it
because: >
  The request leaves at 2 over the kept connection; the process is gone at 2.005, and up again at 2.007. The new process does
  not know the connection: its host answers with a reset, there at 2.02.
requests: [1, 2]
scenario:
  failures: {f: {at: 2005ms, crash: api-1, for: 2ms}}
trace: |
  1     users #0 asks api-1
  1     a connection to api-1 is dialled
  1.02  a connection to api-1 is open
  1.03  api-1 gets a request
  1.13  api-1 ends one: ok
  1.14  users #0 has ok
  2     users #1 asks api-1
  2.02  a connection to api-1 is left
  2.02  users #1 has reset
