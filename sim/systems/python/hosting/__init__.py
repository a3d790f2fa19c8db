"""Let the instances of a hosted application behave like separate processes, inside one interpreter.

Each life of an instance runs the application's modules and its pure Python libraries anew. Its copies are in
`sys.modules`, and its variables in `os.environ`, only during its own turns.

- `application`: what is known before a run, including which packages must be shared.
- `instance`: the modules of one life, and the switch between lives.
- `environment`: its environment variables.
- `host_variables`: the variables through which a factory reaches the application.
- `assignments`: finds code that changes another module.
- `registrations`: lets the copies be freed after a run.
"""

from sim.systems.python.hosting import registrations  # noqa: F401 (registers its replacements)
