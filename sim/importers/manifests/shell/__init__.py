"""Work out which programs a shell script starts, without running it. The tests compare the results with Bash's.

`interpreter` follows the tree from `parsing` along all `paths` that the known values leave open, each with its `state`.
`words` expands words, `conditions` evaluates `test`, and `builtins` applies the commands that change variables.
"""
