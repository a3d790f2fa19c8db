"""Runs a WebAssembly program for WASI preview 1, such as Go's `wasip1`, as a node. It needs the package wasmtime."""
