"""Fit the uncertain values of a scenario to the stages of load tests."""
