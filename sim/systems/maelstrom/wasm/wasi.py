"""The system calls of WASI preview 1, as Go 1.26 uses them (`runtime/os_wasip1.go`, `syscall/fs_wasip1.go`).

Each public method is one call, and returns an error number or None. Arguments that end in `_at` are addresses.
"""

import os
from collections.abc import Callable
from pathlib import Path

from sim.core.errors import DsimError
from sim.systems.maelstrom.program import Program
from sim.systems.maelstrom.wasm.guest import Guest

EAGAIN, EBADF, ENOENT, ENOSYS, EROFS = 6, 8, 44, 52, 69
STDIN, STDOUT, STDERR, ROOT, LOG_FILE = range(5)
TIMER, READABLE, WRITABLE = range(3)
CHARACTER_DEVICE, DIRECTORY = 2, 3
CREATE, APPEND, NONBLOCK, ABSOLUTE_TIME = 1, 1, 4, 1
ALL_RIGHTS = 2**64 - 1
SUBSCRIPTION, EVENT = "<QB7xI4xQ8xH6x", "<QHB5xQH6x"
MAX_CLOCK_LEAD_NS = 1_000_000
"""How far a busy wait can move a node's clock ahead of the simulation before its messages are delayed."""
MAX_YIELDS = 10_000
MAX_TRANSFER_BYTES = 2**26
"""The most data that a node can have dsim hold: in a system call, a line, its messages between waits, or its input."""


def _check_size(size_bytes: int, description: str) -> None:
    if size_bytes > MAX_TRANSFER_BYTES:
        raise DsimError(f"exceeded the limit of {MAX_TRANSFER_BYTES >> 20} MiB for {description}")


class SystemCalls:
    def __init__(self, node: Program, guest: Guest, wait_until: Callable[[int | None, bool], None]) -> None:
        self._node, self._guest, self._wait_until = node, guest, wait_until
        settings = node.network.settings
        self._arguments = [os.fsencode(word) + b"\0" for word in (Path(settings.node).name, *settings.args)]
        self._stdin_flags = NONBLOCK  # in Go, a blocking read would stop all goroutines
        self._yields = 0
        self._sent_bytes, self._sent_at_s = 0, 0.0
        """How much the node has sent at one simulated time."""

    def __call__(self, name: str, arguments: list[int]) -> int:
        if not name.startswith("_") and (method := getattr(self, name, None)):
            return method(*arguments) or 0
        self._warn("wasi", f"{name} failed, because a WebAssembly node has no files and no network")
        return ENOSYS

    def _warn(self, kind: str, text: str) -> None:
        self._node.network.warnings.setdefault(kind, text)

    # The process

    def args_sizes_get(self, count_at: int, size_at: int) -> None:
        self._guest.store("<I", count_at, len(self._arguments))
        self._guest.store("<I", size_at, sum(map(len, self._arguments)))

    def args_get(self, pointers_at: int, text_at: int) -> None:
        for index, argument in enumerate(self._arguments):
            self._guest.store("<I", pointers_at + 4 * index, text_at)
            self._guest.view(text_at, len(argument))[:] = argument
            text_at += len(argument)

    def environ_sizes_get(self, count_at: int, size_at: int) -> None:
        self._guest.store("<I", count_at, 0)
        self._guest.store("<I", size_at, 0)

    def environ_get(self, pointers_at: int, text_at: int) -> None:
        """The environment is empty."""

    def random_get(self, buffer_at: int, size: int) -> None:
        buffer = self._guest.view(buffer_at, size)
        _check_size(size, "random bytes")
        buffer[:] = self._node.random.randbytes(size)

    def proc_exit(self, status: int) -> None:
        raise DsimError(f"exited with the status {status}" + ("" if status else "; a node must keep reading stdin"))

    # Waiting

    def sched_yield(self) -> None:
        self._yields += 1
        if self._yields > MAX_YIELDS:
            raise DsimError("yields in an endless loop; if it calls Go's signal.Notify, build it without -ldflags=-s")

    def poll_oneoff(self, subscriptions_at: int, events_at: int, count: int, ready_at: int) -> None:
        guest, self._yields = self._guest, 0
        deadlines_ns, readers, ready = [], [], []
        for tag, kind, descriptor, time_ns, flags in guest.load(SUBSCRIPTION, subscriptions_at, count):
            if kind == TIMER:
                deadlines_ns.append((time_ns if flags & ABSOLUTE_TIME else guest.clock_ns + time_ns, tag))
            elif (kind, descriptor) == (READABLE, STDIN):
                readers.append((tag, kind))
            else:
                ready.append((tag, kind))
        first_ns = min(deadlines_ns)[0] if deadlines_ns else None
        if not (ready or (readers and self._node.inbox)) and (first_ns is None or first_ns > guest.clock_ns):
            self._wait_until(first_ns, bool(readers))
        ready += readers if self._node.inbox else []
        ready += [(tag, TIMER) for deadline_ns, tag in deadlines_ns if deadline_ns <= guest.clock_ns]
        for index, (tag, kind) in enumerate(ready):
            guest.store(EVENT, events_at + 32 * index, tag, 0, kind, 1, 0)
        guest.store("<I", ready_at, len(ready))

    # Standard streams

    def fd_read(self, descriptor: int, buffers_at: int, count: int, size_at: int) -> int | None:
        if descriptor != STDIN:
            return EBADF
        if not self._node.inbox:
            if self._stdin_flags & NONBLOCK:
                return EAGAIN
            self._wait_until(None, True)
        address, size = next((buffer for buffer in self._guest.load("<II", buffers_at, count) if buffer[1]), (0, 0))
        data = self._node.take_input(size)
        self._guest.view(address, len(data))[:] = data
        self._guest.store("<I", size_at, len(data))
        return None

    def fd_write(self, descriptor: int, buffers_at: int, count: int, size_at: int) -> int | None:
        guest, node = self._guest, self._node
        if descriptor not in (STDOUT, STDERR, LOG_FILE):
            return EBADF
        if descriptor == STDOUT and guest.clock_ns - node.epoch_s * 10**9 > node.env.now * 1e9 + MAX_CLOCK_LEAD_NS:
            self._wait_until(guest.clock_ns, False)
        buffers, stream = guest.load("<II", buffers_at, count), STDOUT if descriptor == STDOUT else STDERR
        self._count_output(stream, sum(size for _, size in buffers))
        guest.store("<I", size_at, node.write(stream, b"".join([guest.view(*buffer) for buffer in buffers])))
        return None

    def _count_output(self, stream: int, size_bytes: int) -> None:
        _check_size(self._node.unfinished_bytes(stream) + size_bytes, "one line or write")
        if stream == STDOUT:
            if self._sent_at_s != self._node.env.now:
                self._sent_bytes, self._sent_at_s = 0, self._node.env.now
            self._sent_bytes += size_bytes
            _check_size(self._sent_bytes, "messages without a wait")

    def fd_fdstat_get(self, descriptor: int, status_at: int) -> None:
        kind = DIRECTORY if descriptor == ROOT else CHARACTER_DEVICE
        flags = self._stdin_flags if descriptor == STDIN else 0
        self._guest.store("<BxH4xQQ", status_at, kind, flags, ALL_RIGHTS, ALL_RIGHTS)

    def fd_fdstat_set_flags(self, descriptor: int, flags: int) -> None:
        if descriptor == STDIN:
            self._stdin_flags = flags

    def fd_filestat_get(self, descriptor: int, status_at: int) -> None:
        self._guest.store("<16xB47x", status_at, DIRECTORY if descriptor == ROOT else CHARACTER_DEVICE)

    def fd_close(self, descriptor: int) -> None:
        """A stream has nothing to release or to flush."""

    fd_sync = fd_datasync = fd_close

    # An empty, read-only file system

    def fd_prestat_get(self, descriptor: int, status_at: int) -> int | None:
        if descriptor != ROOT:
            return EBADF
        self._guest.store("<II", status_at, 0, len(b"/"))
        return None

    def fd_prestat_dir_name(self, descriptor: int, name_at: int, size: int) -> None:
        self._guest.view(name_at, 1)[:] = b"/"

    def path_filestat_get(self, *arguments: int) -> int:
        return ENOENT

    def path_open(self, folder: int, lookup: int, path_at: int, size: int, mode: int, *others: int) -> int | None:
        """Many nodes end if they cannot open their log file, so that becomes another name for stderr."""
        _check_size(size, "a path")
        path = bytes(self._guest.view(path_at, size)).decode(errors="replace")
        *_rights, flags, descriptor_at = others
        if mode & CREATE and (flags & APPEND or path.endswith(".log")):
            self._warn("log", f"a WebAssembly node has no files; what it writes to /{path} goes to its stderr")
            self._guest.store("<I", descriptor_at, LOG_FILE)
            return None
        self._warn("wasi", f"opening /{path} failed, because a WebAssembly node has no files")
        return EROFS if mode & CREATE else ENOENT
