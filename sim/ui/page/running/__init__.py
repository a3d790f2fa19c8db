"""The worker processes that simulate for the page."""
