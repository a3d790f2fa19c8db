"""Foundations that know nothing about services: units, errors, distributions, arrival processes and statistics.

`compiled` turns Python functions into cached machine code and provides the seeded random draws. `distributions` and
`traffic` describe durations and arrivals. `statistics` turns replications into estimates with confidence intervals.
`plugins` loads users' files.
"""
