story: a hears nothing of b, but b hears a
because: >
  From 1.9 to 3 nothing comes from b to a. The request of 2 arrives and is carried out; the caller, who has no answer by 2.5,
  sends it again over a new connection, whose SYN-ACKs are lost: SYN again at 3.5. What is carried out twice is one request.
requests: [1, 2]
scenario:
  traffic: {users: {timeout: 500ms, retry: {attempts: 4, backoff: {initial: 1s, factor: 1, jitter: none}}}}
  failures: {f: {at: 1900ms, partition: {from: {zone: b}, to: {zone: a}}, for: 1100ms}}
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
  2.5   a connection to api-1 is left
  2.5   users #1 has timeout
  3.5   users #1 asks api-1
  3.5   a connection to api-1 is dialled
  3.52  a connection to api-1 is open
  3.53  api-1 gets a request
  3.63  api-1 ends one: ok
  3.64  users #1 has ok
