story: A request over a new connection, and one over the same
because: >
  The dial takes a round trip (20 ms), the request 10 ms, the work 100 ms, the answer 10 ms. The next request finds the
  connection idle and saves the dial.
requests: [1, 2]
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
  2.12  users #1 has ok
