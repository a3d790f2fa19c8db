"""`dsim break` for a workload: search many short, hostile runs for a violation of a guarantee, and shrink it.

- `search`: `sim.break_` and its arguments. `campaign`: the main loop. `result`: what it returns.
- `plans`: a list of faults and operations, which is an ordinary scenario. `faults`: its entries. `trials`: its run.
- `runs` counts the trials of a search, and `batches` runs them on other cores and machines.
- `pilots`: the first runs, without faults. `timeouts`: the times that a scenario declares. `coverage`: the lines that a
  run reaches.
- `exploration` chooses the next run, with its time scale from `run_classes`. `schedules`: its fault schedule, whose
  rules are drawn in `rules`. `weights`: the odds of all these choices.
- `nemesis` applies a fault schedule during a run, with the help of `injection`, `operations` and `broadcasts`.
- `confirmation`: whether a violation outlasts the timeouts. `shrinking`: delta debugging. `retiming`: its moves.

`docs/internals/counterexample-search.md` gives the reasons and the measurements.
"""
