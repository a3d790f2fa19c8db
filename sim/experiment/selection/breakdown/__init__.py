"""Where the requests and jobs of a selection spent their time, and where they failed."""
