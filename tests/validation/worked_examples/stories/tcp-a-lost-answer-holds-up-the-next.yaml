story: Within a connection answers come in order
because: >
  Two requests share a connection. #0's answer, of 1.13, is lost in the cut of [1.125, 1.135); #1's, of 1.14, is there at 1.15
  and waits for it. Its acknowledgement tells the server of the loss at 1.16. The server sends #0's answer again at once, and
  both are handed over at 1.17. (udp-answers-do-not-wait has the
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
  1.17  users #0 has ok
  1.17  users #1 has ok
