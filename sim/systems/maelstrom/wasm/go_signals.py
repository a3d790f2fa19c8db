"""Let Go programs call `signal.Notify`.

On wasip1 no signal ever arrives, and Go waits for one in a busy loop (`notetsleepg` in `runtime/lock_wasip1.go`), so
its scheduler never polls stdin again. The functions that wait are therefore emptied in the loaded copy of the program.
"""

from collections.abc import Iterator

WAITING_FUNCTIONS = b"os_signal.loop", b"os_signal.signalWaitUntilIdle"
RETURN = bytes.fromhex("00 2300 4108 6a 2400 4100")
"""No locals, SP += 8, and the result 0: how a Go function without a frame returns (`cmd/internal/obj/wasm`)."""
NOP = b"\x01"
HEADER_BYTES, CUSTOM_SECTION, IMPORT_SECTION, CODE_SECTION, FUNCTION_NAMES = 8, 0, 2, 10, 1


class Reader:
    """Reads WebAssembly's binary format."""

    def __init__(self, data: memoryview) -> None:
        self._data = data

    def number(self) -> int:
        size = next(index for index, byte in enumerate(self._data, 1) if byte < 0x80)
        digits, self._data = self._data[:size], self._data[size:]
        return sum((byte & 0x7F) << 7 * index for index, byte in enumerate(digits))

    def block(self) -> memoryview:
        size = self.number()
        block, self._data = self._data[:size], self._data[size:]
        return block

    def numbered_blocks(self) -> Iterator[tuple[int, memoryview]]:
        while self._data:
            yield self.number(), self.block()


def without_signal_loop(binary: bytes) -> bytes:
    """Return the program with empty waiting functions. One without their names, or a damaged one, is unchanged."""
    if WAITING_FUNCTIONS[0] not in binary:
        return binary
    copy = bytearray(binary)
    try:
        for body in _waiting_bodies(memoryview(copy)):
            body[:-1] = RETURN.ljust(len(body) - 1, NOP)
    except LookupError, RuntimeError, ValueError:
        return binary
    return bytes(copy)


def _waiting_bodies(binary: memoryview) -> Iterator[memoryview]:
    sections: dict[int | bytes, Reader] = {}
    for kind, block in Reader(binary[HEADER_BYTES:]).numbered_blocks():
        section = Reader(block)
        sections[bytes(section.block()) if kind == CUSTOM_SECTION else kind] = section
    code, imported = sections[CODE_SECTION], sections[IMPORT_SECTION].number()
    bodies = {imported + index: code.block() for index in range(code.number())}
    names = Reader(dict(sections[b"name"].numbered_blocks())[FUNCTION_NAMES])
    names.number()  # their count
    yield from (bodies[index] for index, name in names.numbered_blocks() if bytes(name) in WAITING_FUNCTIONS)
