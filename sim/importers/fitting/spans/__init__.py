"""The recorded requests and their traffic."""
