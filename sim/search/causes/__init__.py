"""Test causes by counterfactual reruns: the same requests again, with a suspected resource relaxed.

`reruns` simulates and measures changed systems, `search` chooses which, and `why` states the result.

A fix comes from the catalogue (`remedies.toml`, read by `catalogue`). `fix_options` lists what to try: the changes of
the mechanisms, of `holders` and `proposals`, and those for each kind of setting that `settings` finds. `fix_trials`
measures them, with `judging` and `same_work`. `fixes` chooses among them, and `fix_text` words the result.
"""
