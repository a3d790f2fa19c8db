story: All streams of a connection are reset together
because: >
  The process dies with both requests in it. One reset would do: each caller has it at 1.11.
requests: [1, 1.03]
scenario:
  network: {transport: grpc-go@1.60}
  failures: {f: {at: 1100ms, crash: api-1, for: 5s}}
trace: |
  1     users #0 asks api-1
  1     a connection to api-1 is dialled
  1.02  a connection to api-1 is open
  1.03  api-1 gets a request
  1.03  users #1 asks api-1
  1.04  api-1 gets a request
  1.1   api-1 ends one: killed
  1.1   api-1 ends one: killed
  1.11  a connection to api-1 is left
  1.11  users #0 has reset
  1.11  users #1 has reset
