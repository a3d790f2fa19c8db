"""Load that follows a table of counts or rates over time."""
