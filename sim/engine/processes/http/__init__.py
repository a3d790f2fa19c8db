"""HTTP between processes. A request is an ordinary call, so balancers, policies, faults and the event log apply to it.

The real httpcore is not used: it connects before it sends, whereas the kernel picks a server for each call. Instead,
`tests/systems/python/test_real_http.py` compares this package with httpx and Uvicorn on real sockets.

- `content`: requests and responses.
- `transport`: the stand-in for httpx's transport, with its pool and its retries.
- `call`: one request, with httpx's timeouts and errors. `progress`: how far the kernel has carried it.
- `connection`: what travels beside the call: the parts of a streamed response, and the client's disconnect.
"""
