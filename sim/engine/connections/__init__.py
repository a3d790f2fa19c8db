"""Connections between daemons, such as those from a registry's clients to its servers.

- `tcp`: A TCP connection from a client daemon to a server daemon, with requests and streams multiplexed on it.
- `ordered_channel`: One direction of such a connection: messages arrive in order, and a lost one blocks the rest.
- `keep_alives`: The keep-alives by which a client finds out that a connection is dead.
"""
