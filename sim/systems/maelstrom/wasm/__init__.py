"""Runs a WebAssembly program for WASI preview 1, such as Go's `wasip1`, as a node. It needs the package wasmtime.

- `guest`: compiles and links the program, after `go_signals` has removed a busy loop of Go's library.
- `wasi`: its system calls. None of them reaches the real system.
- `node`: runs it in turns with the simulation.
"""
