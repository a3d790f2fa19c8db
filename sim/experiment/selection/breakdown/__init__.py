"""Where the requests and jobs of a selection spent their time, and where they failed.

- `cohorts`: which requests a breakdown is about: all, the slowest, the failed ones, or those at a percentile.
- `population`: estimate the rows from the followed requests and the exact counts of one subject in one variant.
- `pairs`: estimate the rows from the same requests in all variants.
- `rows`: put variants side by side, with intervals.
- `sources`: find the followed requests of a selection, in the saved sample or by a replay.
- `breakdown`: the result of `Selection.breakdown`.
- `traced_request`: one traced request, with its attempts and the parts of its latency.
- `waterfall`: replay one request in each variant.
"""
