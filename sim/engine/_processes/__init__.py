"""Runs the code of `sim.Process` objects in simulated time.

- `event_loop`: an asyncio event loop for each life of an instance, and the scheduler that gives them turns.
- `messages`: copies of values, and errors. `network`: their way through the kernel.
- `operations`: what the code of a process can use.
- `host`: one instance, with its requests and its operations. `disk`: its storage.
- `runtime`: all instances of a run, and the kernel's signals to them.
- `isolation`: simulated clocks and random numbers for unmodified libraries, and guards against the real world.
- `captured`: the clocks that those libraries hold in default arguments, closures and classes.
"""
