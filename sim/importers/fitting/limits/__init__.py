"""Detect instances, pools and call policies in traces."""
