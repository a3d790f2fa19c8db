story: Within a connection answers come in order
because: >
  Two requests share a connection. #0's answer, of 1.13, is lost in the cut of [1.125, 1.135); #1's, of 1.14, is there at 1.15
  and waits for it: a lost message tells by the later ones only where three segments are behind it. The server's RTO is 220
  ms (the dial's 20 ms + 200 ms): it sends again at 1.35, and both are handed over at 1.36. (udp-answers-do-not-wait has the
  same with datagrams.)
requests: [1, 1.03]
scenario:
  network: {transport: grpc-go@1.60}
  failures: {f: {at: 1125ms, partition: {from: {zone: b}, to: {zone: a}}, for: 10ms}}
trace: |
  1     users #0 asks api-1
  1     a connection to api-1 is dialled
  1.02  a connection to api-1 is open
  1.03  api-1 gets a request
  1.03  users #1 asks api-1
  1.04  api-1 gets a request
  1.13  api-1 ends one: ok
  1.14  api-1 ends one: ok
  1.36  users #0 has ok
  1.36  users #1 has ok
