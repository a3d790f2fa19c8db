"""Exercises that check themselves: design challenges, and predictions that are compared with a simulation.

`definition` reads a challenge, and `catalog/` has those that come with dsim. `submissions` checks what a solution
changed, `grading` simulates it against faults, and `class_results` grades a folder. `predictions` judges a prediction.
A lab is a challenge whose solution is code: `labs/` has those of dsim, `_lab_code` loads one, `_lab_grading` grades it.
"""
