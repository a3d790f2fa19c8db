"""A handler of SIGSEGV that maps the part of a reserved buffer that was just touched. The access then runs again.

The handler is machine code, because it interrupts compiled kernels and NumPy, where Python must not run. It only makes
system calls, and passes every other fault on to the handler that it has replaced. The constants and structures are
those of Linux on x86-64 and ARM64: mmap(2), sigaction(2).
"""

import ctypes
import signal
from collections.abc import Iterator
from contextlib import contextmanager

CHUNK_BYTES = 2 << 20
"""The size of a huge page. A buffer consists of whole chunks."""
SMALL_STEP_BYTES = 256 << 10
"""How much is mapped at once in a chunk with small pages. A chunk with huge pages is mapped as a whole."""
UNUSED, HUGE_PAGES, SMALL_PAGES = 0, 14, 15
"""The states of a chunk. The last two are the arguments MADV_HUGEPAGE and MADV_NOHUGEPAGE of madvise(2)."""

_MAP_FLAGS = 0x2 | 0x20 | 0x4000 | 0x100000  # PRIVATE, ANONYMOUS, NORESERVE, FIXED_NOREPLACE
_ACTION_FLAGS = 0x4 | 0x8000000  # SA_SIGINFO, SA_ONSTACK
_MESSAGE_BYTES = 1024
_EXIT_STATUS = 2
"""The status with which commands report a lack of memory."""

_LIBC_FUNCTIONS = "mmap", "msync", "madvise", "pthread_getspecific", "signal", "raise", "strlen", "write", "_exit"
"""The handler calls these by their addresses, so its code needs no linking."""
_HANDLER_IR = """
define void @handle_fault(i32 %signal, ptr %info, ptr %context) {{
  %code_field = getelementptr i8, ptr %info, i64 8
  %code = load i32, ptr %code_field
  %address_field = getelementptr i8, ptr %info, i64 16
  %address = load i64, ptr %address_field
  %offset = sub i64 %address, {area_start}
  %chunk = udiv i64 %offset, {chunk_bytes}
  %is_unmapped = icmp eq i32 %code, 1  ; SEGV_MAPERR
  %is_in_area = icmp ult i64 %chunk, {chunk_count}
  %may_be_reserved = and i1 %is_unmapped, %is_in_area
  br i1 %may_be_reserved, label %look_up, label %pass_on

look_up:
  %state_field = getelementptr i8, ptr inttoptr (i64 {chunks} to ptr), i64 %chunk
  %state_byte = load i8, ptr %state_field
  %state = zext i8 %state_byte to i32
  %is_unused = icmp eq i32 %state, {unused}
  br i1 %is_unused, label %pass_on, label %map

map:
  %is_huge = icmp eq i32 %state, {huge_pages}
  %size = select i1 %is_huge, i64 {chunk_bytes}, i64 {small_step_bytes}
  %mask = sub i64 0, %size
  %start = and i64 %address, %mask
  call ptr {mmap}(i64 %start, i64 %size, i32 3, i32 {map_flags}, i32 -1, i64 0)  ; PROT_READ | PROT_WRITE
  ; mmap also fails if another thread was first. msync with MS_ASYNC does nothing but check that the range is mapped.
  %status = call i32 {msync}(i64 %start, i64 %size, i32 1)
  %is_mapped = icmp eq i32 %status, 0
  br i1 %is_mapped, label %mapped, label %out_of_memory

mapped:
  call i32 {madvise}(i64 %start, i64 %size, i32 %state)
  %flag = call ptr {pthread_getspecific}(i32 {flag_key})
  %has_flag = icmp ne ptr %flag, null
  br i1 %has_flag, label %set_flag, label %done

set_flag:
  store volatile i64 1, ptr %flag
  br label %done

out_of_memory:
  %length = call i64 {strlen}(i64 {message})
  call i64 {write}(i32 2, i64 {message}, i64 %length)
  call void {_exit}(i32 {exit_status})
  unreachable

pass_on:
  ; A handler that has replaced this one, such as `faulthandler`, restores it and raises the signal again. That signal
  ; lacks the address. After a return, the access faults once more, and then comes here first.
  %is_raised = icmp eq i32 %code, -6  ; SI_TKILL
  %has_passed_on = load volatile i32, ptr inttoptr (i64 {has_passed_on} to ptr)
  %is_first = icmp eq i32 %has_passed_on, 0
  %is_handed_back = and i1 %is_raised, %is_first
  br i1 %is_handed_back, label %done, label %find_previous

find_previous:
  %previous = load ptr, ptr inttoptr (i64 {previous} to ptr)
  %is_function = icmp ugt ptr %previous, inttoptr (i64 1 to ptr)  ; neither SIG_DFL nor SIG_IGN
  %is_fault = icmp sgt i32 %code, 0
  %is_handled = and i1 %is_function, %is_fault
  br i1 %is_handled, label %call_previous, label %crash

call_previous:
  ; The flag stays set, because a signal that the previous handler raises arrives only after this one has returned.
  store volatile i32 1, ptr inttoptr (i64 {has_passed_on} to ptr)
  call void %previous(i32 %signal, ptr %info, ptr %context)
  br label %done

crash:
  call ptr {signal}(i32 %signal, ptr null)  ; SIG_DFL
  call i32 {raise}(i32 %signal)
  br label %done

done:
  ret void
}}
"""


class _SignalAction(ctypes.Structure):
    """C's `struct sigaction`."""

    _fields_ = (
        ("handler", ctypes.c_void_p),
        ("mask", ctypes.c_uint64 * 16),
        ("flags", ctypes.c_int),
        ("restorer", ctypes.c_void_p),
    )


class FaultHandler:
    """The handler for the area that starts at the address `area_start`, and has a state in `chunks` for each chunk."""

    def __init__(self, area_start: int, chunks: bytearray) -> None:
        self._libc = ctypes.CDLL(None)
        self._libc.pthread_getspecific.restype = ctypes.c_void_p
        self._flag_key = ctypes.c_uint()
        if self._libc.pthread_key_create(ctypes.byref(self._flag_key), None):
            raise MemoryError
        self._chunks = (ctypes.c_char * len(chunks)).from_buffer(chunks)
        self._message = ctypes.create_string_buffer(_MESSAGE_BYTES)
        self._previous = _SignalAction()
        self._has_passed_on = ctypes.c_int()
        self._signal_set = (ctypes.c_uint64 * 16)(1 << (signal.SIGSEGV - 1))
        self._action = _SignalAction(handler=self.compile(area_start), flags=_ACTION_FLAGS)

    def compile(self, area_start: int) -> int:
        """Compile the handler, and return its address."""
        import llvmlite.binding as llvm

        addresses = {name: ctypes.cast(self._libc[name], ctypes.c_void_p).value for name in _LIBC_FUNCTIONS}
        source = _HANDLER_IR.format(
            area_start=area_start,
            chunks=ctypes.addressof(self._chunks),
            chunk_count=len(self._chunks),
            chunk_bytes=CHUNK_BYTES,
            small_step_bytes=SMALL_STEP_BYTES,
            unused=UNUSED,
            huge_pages=HUGE_PAGES,
            map_flags=_MAP_FLAGS,
            flag_key=self._flag_key.value,
            message=ctypes.addressof(self._message),
            exit_status=_EXIT_STATUS,
            has_passed_on=ctypes.addressof(self._has_passed_on),
            previous=ctypes.addressof(self._previous),
            **{name: f"inttoptr (i64 {address} to ptr)" for name, address in addresses.items()},
        )
        llvm.initialize_native_target()
        llvm.initialize_native_asmprinter()
        machine = llvm.Target.from_default_triple().create_target_machine(opt=0, jit=True)
        self._engine = llvm.create_mcjit_compiler(llvm.parse_assembly(source), machine)
        self._engine.finalize_object()
        return int(self._engine.get_function_address("handle_fault"))

    def install(self, last_message: str) -> None:
        """Make this the first handler of SIGSEGV, also if another one has replaced it.

        If a mapping fails, the handler can neither go on nor raise. It prints `last_message` and ends the process.
        """
        self._message.value = f"{last_message}\n".encode()[: _MESSAGE_BYTES - 1]
        self.reinstall()

    def reinstall(self) -> None:
        """Make this the first handler again, and unblock SIGSEGV in this thread. While blocked, a fault is fatal."""
        self._libc.pthread_sigmask(signal.SIG_UNBLOCK, self._signal_set, None)
        if not self._is_installed():
            replaced = _SignalAction()
            self._libc.sigaction(signal.SIGSEGV, ctypes.byref(self._action), ctypes.byref(replaced))
            if replaced.handler != self._action.handler:  # otherwise, another thread was first
                ctypes.memmove(ctypes.byref(self._previous), ctypes.byref(replaced), ctypes.sizeof(replaced))

    def uninstall(self) -> None:
        if self._is_installed():
            self._libc.sigaction(signal.SIGSEGV, ctypes.byref(self._previous), None)

    def _is_installed(self) -> bool:
        current = _SignalAction()
        self._libc.sigaction(signal.SIGSEGV, None, ctypes.byref(current))
        return bool(current.handler == self._action.handler)

    @contextmanager
    def setting_flag(self, address: int) -> Iterator[None]:
        """Set the 64-bit integer at an address to 1 whenever memory is mapped for this thread."""
        outer = self._libc.pthread_getspecific(self._flag_key)
        self._libc.pthread_setspecific(self._flag_key, ctypes.c_void_p(address))
        try:
            yield
        finally:
            self._libc.pthread_setspecific(self._flag_key, ctypes.c_void_p(outer))
