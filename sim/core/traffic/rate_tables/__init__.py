"""Load that follows a table of counts or rates over time.

- `exports`: Read the exports of CloudWatch, Grafana and Prometheus as a table with one column for each series.
- `columns`: Find the columns with the times and the load, and parse their numbers.
- `split_times`: Combine times that a table spreads over several columns.
- `rows`: Find the order and the period of a file's rows.
- `reader`: Convert the rows into a rate over time.
- `rate_table`: The arrival process.
- `detection`: Recognize such a table when it is given as a trace.
"""
