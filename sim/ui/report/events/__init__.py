"""Diagrams of messages and events, and the choice of those that explain a violation."""
