"""Calls between services: attempts, retries and filters at the client; admission and workers at the server."""
