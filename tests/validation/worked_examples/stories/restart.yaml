story: A process is restarted, and takes 300 ms to boot
because: >
  A restart without `for` is a crash whose end comes at once; the boot takes [1.1, 1.4). Refused meanwhile, at 1.22.
requests: [1, 1.2, 1.5]
scenario:
  services: {api: {start: {boot: 300ms}}}
  failures: {f: {at: 1100ms, restart: api-1}}
trace: |
  1     users #0 asks api-1
  1     a connection to api-1 is dialled
  1.02  a connection to api-1 is open
  1.03  api-1 gets a request
  1.1   api-1 ends one: killed
  1.11  a connection to api-1 is left
  1.11  users #0 has reset
  1.2   users #1 asks api-1
  1.2   a connection to api-1 is dialled
  1.22  a connection to api-1 is left
  1.22  users #1 has refused
  1.5   users #2 asks api-1
  1.5   a connection to api-1 is dialled
  1.52  a connection to api-1 is open
  1.53  api-1 gets a request
  1.63  api-1 ends one: ok
  1.64  users #2 has ok
