"""Exercises that check themselves: design challenges, and predictions that are compared with a simulation.

`definition` reads a challenge, and `course_folder` finds those of dsim. `submissions` checks what a solution
changed, `grading` simulates it against faults, and `class_results` grades a folder. `predictions` judges a prediction.
A lab is a challenge whose solution is code: `lab_code` loads one, and `lab_grading` grades it.
"""
