story: A cut takes what is on its way, too
because: >
  The answer leaves at 2.11 and would be there at 2.12; the cut of [2.115, 2.2) takes it. It is sent again after the server's
  RTO, 228 ms (see crash-of-a-host-and-an-idle-connection), at 2.338.
requests: [1, 2]
scenario:
  failures: {f: {at: 2115ms, partition: [{zone: a}, {zone: b}], for: 85ms}}
trace: |
  1     users #0 asks api-1
  1     a connection to api-1 is dialled
  1.02  a connection to api-1 is open
  1.03  api-1 gets a request
  1.13  api-1 ends one: ok
  1.14  users #0 has ok
  2     users #1 asks api-1
  2.01  api-1 gets a request
  2.11  api-1 ends one: ok
  2.348 users #1 has ok
