story: The slower of two calls is cancelled
because: >
  web-1 asks api twice, and takes the first answer. api-2's node is slow: at 1.17, when api-1's answer is there, the rest is
  cancelled: the connection to api-2 is left, and word of it is there 10 ms later.
scenario:
  nodes: {app: null, front: {count: 1, zones: [c]}, back: {count: 2, zones: [b]}}
  network: {between: [{zones: [a, c], latency: 10ms}, {zones: [b, c], latency: 10ms}]}
  services:
    web: {nodes: front, instances: 1, steps: [{parallel: {need: 1, rest: cancel, of: [[{call: api}], [{call: api}]]}}]}
    api: {nodes: back, instances: 2, steps: [{cpu: 100ms}]}
  traffic: {users: {to: web}}
  failures: {f: {at: 500ms, slow: back-2, factor: 0.1, for: 5s}}
trace: |
  1     users #0 asks web-1
  1     a connection to web-1 is dialled
  1.02  a connection to web-1 is open
  1.03  web-1 gets a request
  1.03  web #0 asks api-1
  1.03  web #0 asks api-2
  1.03  a connection to api-1 is dialled
  1.03  a connection to api-2 is dialled
  1.05  a connection to api-1 is open
  1.05  a connection to api-2 is open
  1.06  api-1 gets a request
  1.06  api-2 gets a request
  1.16  api-1 ends one: ok
  1.17  web #0 has ok
  1.17  web #0 gives up
  1.17  a connection to api-2 is left
  1.17  web-1 ends one: ok
  1.18  api-2 ends one: cancelled
  1.18  users #0 has ok
