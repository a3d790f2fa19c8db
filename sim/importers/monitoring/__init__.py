"""What was measured of a running system: metrics of Prometheus, and access logs."""
