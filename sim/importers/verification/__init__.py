"""Compare a scenario's forecast with later measurements.

`measurements` reads them, `forecast` simulates their loads without seeing their results, and `verify` compares both.
"""
