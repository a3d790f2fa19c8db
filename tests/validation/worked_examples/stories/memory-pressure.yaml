story: A process is killed because something fills its memory
because: >
  It may hold 100 MB, has 50 MB, and 40 MB for a request. Another 20 MB are filled at 1.07: killed, and up again at once.
scenario:
  services: {api: {memory: {limit: 100MB, base: 50MB, per_request: 40MB}}}
  failures: {f: {at: 1070ms, memory_pressure: api-1, bytes: 20MB, for: 5s}}
trace: |
  1     users #0 asks api-1
  1     a connection to api-1 is dialled
  1.02  a connection to api-1 is open
  1.03  api-1 gets a request
  1.07  api-1 ends one: killed
  1.08  a connection to api-1 is left
  1.08  users #0 has reset
