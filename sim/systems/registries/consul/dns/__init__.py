"""Consul's DNS interface: callers resolve `NAME.service.consul` at their node's agent, and cache the answer."""
