story: A client in Go probes a silent connection after 30 s
because: >
  http.DefaultTransport has a net.Dialer with KeepAlive 30 s. #0 is acknowledged at 1.04; nothing is heard after that. The host
  dies at 1.1, and is back at 11.1 without the connection. It answers the first probe, which leaves at 31.04, with a reset.
scenario:
  network: {transport: go-net-http}
  failures: {f: {at: 1100ms, crash: app-1, for: 10s}}
trace: |
  1     users #0 asks api-1
  1     a connection to api-1 is dialled
  1.02  a connection to api-1 is open
  1.03  api-1 gets a request
  1.1   api-1 ends one: killed
  31.06 a connection to api-1 is left
  31.06 users #0 has reset
