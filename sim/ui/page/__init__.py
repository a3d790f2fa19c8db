"""The interactive page (`dsim play`, `dsim report`): a scenario in the browser, simulated again at each change."""
