"""Work out which programs a shell script starts, without running it. The tests compare the results with Bash's.

`state` is one path through a script, `words` expands its words, `conditions` evaluates `test`, `builtins` applies the
commands that change variables, and `interpreter` follows every path that the known values leave open.
"""
