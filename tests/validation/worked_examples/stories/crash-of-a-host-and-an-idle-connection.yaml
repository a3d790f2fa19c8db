story: A host that has been away does not know its old connections
because: >
  The kept connection looks alive at 2: the host died silently at 1.5. RTO is 20 ms + max(200 ms, 4 · RTTVAR) + 8 ms. RTTVAR is 10
  ms after the dial (half of 20 ms), 7.5 ms after the request (another 20 ms, so its deviation of 0 counts a quarter); 200 ms
  is more. So the request of 2 is sent again at 2.228 (the probe), 2.456, 2.912 and 3.824;
  the host is back at 3, and answers the last with a reset.
  Nobody carries the request out.
requests: [1, 2]
scenario:
  failures: {f: {at: 1500ms, crash: app-1, for: 1500ms}}
trace: |
  1     users #0 asks api-1
  1     a connection to api-1 is dialled
  1.02  a connection to api-1 is open
  1.03  api-1 gets a request
  1.13  api-1 ends one: ok
  1.14  users #0 has ok
  2     users #1 asks api-1
  3.844 a connection to api-1 is left
  3.844 users #1 has reset
