"""Read the backends and call policies of proxies."""
