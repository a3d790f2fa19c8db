"""The page: a scenario in the browser, simulated anew at each change."""
