"""Tests in a real browser. This is a package so that its fixtures, which run an event loop, end with it."""
