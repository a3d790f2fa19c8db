"""The accounting of resources: everything that can delay or reject a request, and how to relax it.

Each module of `mechanisms` registers functions with `registry`. They read an `account` of one variant's runs, and
report each `resource` that they find, with scenario changes built by `settings`. `window_counts` and `culprits` measure
the period in which requests were harmed, and `overload_text` has thresholds for it. Utilizations are those of `select`.
"""
