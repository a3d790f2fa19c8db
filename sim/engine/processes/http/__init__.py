"""HTTP between processes. A request is an ordinary call, so balancers, policies, faults and the event log apply to it.

The real httpcore is not used: it connects before it sends, whereas the kernel picks a server for each call. Instead,
`tests/systems/python/test_real_http.py` compares this package with httpx and Uvicorn on real sockets.
"""
