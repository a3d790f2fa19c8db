"""Consul's DNS interface: callers resolve `NAME.service.consul` at their node's agent, and cache the answer.

- `settings`: The scenario keys under `dns`.
- `lookups`: The DNS listeners of agents and servers, and the callers that query them.
"""
