story: A process is killed because its memory is full
because: >
  It may hold 100 MB, has 50 MB, and 40 MB for a request: the second one, at 1.04, is one too many. It is started again at
  once; both callers have their resets at 1.05. What #2 finds is a new process.
requests: [1, 1.03, 2]
scenario:
  network: {transport: grpc-go@1.60}
  services: {api: {memory: {limit: 100MB, base: 50MB, per_request: 40MB}}}
trace: |
  1     users #0 asks api-1
  1     a connection to api-1 is dialled
  1.02  a connection to api-1 is open
  1.03  api-1 gets a request
  1.03  users #1 asks api-1
  1.04  api-1 gets a request
  1.04  api-1 ends one: killed
  1.04  api-1 ends one: killed
  1.05  a connection to api-1 is left
  1.05  users #0 has reset
  1.05  users #1 has reset
  2     users #2 asks api-1
  2     a connection to api-1 is dialled
  2.02  a connection to api-1 is open
  2.03  api-1 gets a request
  2.13  api-1 ends one: ok
  2.14  users #2 has ok
