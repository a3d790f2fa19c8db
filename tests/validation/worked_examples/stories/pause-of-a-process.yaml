story: A process stands still; its host's TCP does not
because: >
  Stopped in [1.06, 1.5): the wait of #0 ends meanwhile (1.13), its answer leaves at 1.5. The request of 1.2 is acknowledged
  and waits in the socket; it is read at 1.5.
requests: [1, 1.2]
scenario:
  network: {transport: grpc-go@1.60}
  failures: {f: {at: 1060ms, pause: api-1, for: 440ms}}
trace: |
  1     users #0 asks api-1
  1     a connection to api-1 is dialled
  1.02  a connection to api-1 is open
  1.03  api-1 gets a request
  1.2   users #1 asks api-1
  1.5   api-1 ends one: ok
  1.5   api-1 gets a request
  1.51  users #0 has ok
  1.6   api-1 ends one: ok
  1.61  users #1 has ok
