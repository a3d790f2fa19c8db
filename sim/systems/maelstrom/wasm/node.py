"""A WebAssembly program as a node. Each has a thread, because wasmtime keeps its call stack per thread.

Only one thread runs at a time, and the simulation decides which, so a run repeats exactly.
"""

import threading
from collections import deque
from time import process_time
from typing import NoReturn

import wasmtime

from sim.core.errors import DsimError, PluginError
from sim.engine.processes.isolation import BUSY_S
from sim.systems.maelstrom.network import Network
from sim.systems.maelstrom.program import ENDLESS_LOOP, MAX_SHOWN_LINE, MIN_SLEEP_S, STARTUP_S, WATCH_PERIOD_S, Program
from sim.systems.maelstrom.wasm.guest import LIMITS, CompiledProgram, Guest, root_cause
from sim.systems.maelstrom.wasm.wasi import MAX_TRANSFER_BYTES, SystemCalls

PANIC_PREFIXES, PANIC_LINES = ("panic: ", "fatal error: "), 16
RUNTIME_PREFIXES, SHOWN_FRAMES = ("runtime.", "wasm_pc_f_loop", "_rt0_"), 8
STACK_BYTES = 2**22
"""The stack of a thread. It must exceed wasmtime's own limit, so that endless recursion is an error, not a crash."""


class WasmNode(Program):
    def __init__(self, name: str, network: Network, program: CompiledProgram) -> None:
        super().__init__(name, network)
        self._engine = program.engine
        self._guest: Guest = Guest(program, lambda call, arguments: self._system_calls(call, arguments))
        self._system_calls: SystemCalls = SystemCalls(self, self._guest, self._wait_until)
        self._wait_number, self._waits_for_input = 0, False
        self._failure: str | None = None
        self._panic: list[str] = []
        self._resumed, self._paused = threading.Lock(), threading.Lock()
        self._resumed.acquire()
        self._paused.acquire()
        threading.stack_size(STACK_BYTES)
        threading.Thread(target=self._run_program, daemon=True).start()
        network.after(self.random.uniform(0.0, STARTUP_S), self._resume, self._wait_number)

    # In the simulation's thread

    def _on_input(self) -> None:
        if self.unread_bytes > MAX_TRANSFER_BYTES:
            raise self.error_at(f"has more than {MAX_TRANSFER_BYTES >> 20} MiB of unread messages; keep reading stdin")
        if self._waits_for_input:
            self._resume(self._wait_number)

    def _resume(self, wait_number: int, deadline_ns: int = 0) -> None:
        """Run the program until it waits again. The timer of an earlier wait does nothing."""
        if wait_number != self._wait_number:
            return
        self._guest.advance_clock(max(deadline_ns, self.epoch_s * 10**9 + round(self.env.now * 1e9)))
        start_s = process_time()
        self._resumed.release()
        while not self._paused.acquire(timeout=WATCH_PERIOD_S):
            if process_time() - start_s > BUSY_S:
                self._engine.increment_epoch()
        if self._failure:
            is_full = bool(self._panic) and "out of memory" in self._panic[0]
            raise self.error_at(f"ran out of memory; {LIMITS}" if is_full else self._failure)

    def _with_logs(self, error: PluginError) -> PluginError:
        """Go prints the cause of a panic first, so the last lines would miss it."""
        if self._failure and self._panic:
            self._last_logs = deque(self._panic)
        return super()._with_logs(error)

    # In the node's thread

    def _run_program(self) -> None:
        self._resumed.acquire()
        try:
            self._guest.run()
            self._failure = "the program ended; a node must keep reading stdin"
        except wasmtime.Trap as trap:
            reason = ENDLESS_LOOP if trap.trap_code == wasmtime.TrapCode.INTERRUPT else root_cause(trap)
            names = [frame.func_name for frame in trap.frames]
            shown = [name for name in names if name and not name.startswith(RUNTIME_PREFIXES)][-SHOWN_FRAMES:]
            self._failure = "\n  in ".join([reason, *shown])
        except DsimError as error:
            self._failure = str(error)
        except Exception as error:
            self._failure = f"cannot run: {type(error).__name__}: {error}"
        finally:
            self._paused.release()

    def _wait_until(self, deadline_ns: int | None, for_input: bool) -> None:
        self._wait_number, self._waits_for_input = self._wait_number + 1, for_input
        if for_input:  # the program goes on, so it had only logged a panic
            self._panic.clear()
        if deadline_ns is not None:
            delay_s = (deadline_ns - self.epoch_s * 10**9) / 1e9 - self.env.now
            self.network.after(max(delay_s, MIN_SLEEP_S), self._resume, self._wait_number, deadline_ns)
        self._paused.release()
        self._resumed.acquire()

    def _log(self, line: str) -> None:
        super()._log(line)
        if line and (self._panic or line.startswith(PANIC_PREFIXES)) and len(self._panic) < PANIC_LINES:
            self._panic.append(line[:MAX_SHOWN_LINE].expandtabs(2))

    def fail(self, reason: str) -> NoReturn:
        raise DsimError(reason)
