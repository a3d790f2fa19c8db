"""Let the instances of a hosted application behave like separate processes, inside one interpreter.

Each life of an instance runs the application's modules and its pure Python libraries anew. Its copies are in
`sys.modules`, and its variables in `os.environ`, only during its own turns.
"""

from sim.systems.python.hosting import registrations  # noqa: F401 (registers its replacements)
