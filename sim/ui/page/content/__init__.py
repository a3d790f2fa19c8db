"""Turn the runs of a state into the JSON that the page draws."""
