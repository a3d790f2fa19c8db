"""Under a limit on the address space, a buffer counts only as far as it is touched, and errors say what helps."""

import os
import signal
import subprocess
import sys
from pathlib import Path
from textwrap import dedent

import pytest

from sim.core.address_space import limits
from sim.core.address_space.limits import ProcessLimit, free_bytes, memory_advice, threads_that_fit

pytestmark = pytest.mark.skipif(sys.platform != "linux", reason="only Linux maps buffers on demand")
START = """
import ctypes, faulthandler, os, resource, sys
import numpy as np
from sim.core.address_space.limits import free_bytes
from sim.core.memory import reserve_zeroed

resource.setrlimit(resource.RLIMIT_CORE, (0, 0))
resource.setrlimit(resource.RLIMIT_AS, (10**9, 10**9))
reserve = lambda size, *huge_page_ranges: np.frombuffer(reserve_zeroed(size, huge_page_ranges), "u1")
"""


def run_under_limit(code: str, **variables: str) -> subprocess.CompletedProcess[str]:
    inherited = {name: value for name, value in os.environ.items() if name != "ARROW_DEFAULT_MEMORY_POOL"}
    environment = inherited | {"OPENBLAS_NUM_THREADS": "1"} | variables
    command = [sys.executable, "-c", START + dedent(code)]
    return subprocess.run(command, capture_output=True, text=True, env=environment, timeout=120)


def assert_passes(code: str) -> None:
    done = run_under_limit(code)
    assert done.returncode == 0, done.stderr


def test_both_ends_of_every_table_can_be_used_within_a_quarter_of_their_size() -> None:
    assert_passes("""
        from sim.kernel.state.tables import ANNEXED, TABLES, annex, new_state

        state = new_state()
        tables = [state[name] for name in TABLES] + [annex(state)[name] for name in ANNEXED]
        for table in (table.reshape(-1).view("u1") for table in tables):
            assert table[0] == table[-1] == 0
            table[0] = table[-1] = 1
            assert table[0] == table[-1] == 1
    """)


@pytest.mark.slow
def test_a_released_buffer_frees_its_share_of_the_limit_and_the_next_is_zero() -> None:
    assert_passes("""
        buffer = reserve(10**10)
        address, before = buffer.ctypes.data, free_bytes()
        buffer[: 10**8] = 1
        assert before - free_bytes() >= 10**8
        del buffer
        assert before - free_bytes() < 10**7
        buffer = reserve(10**10)
        assert buffer.ctypes.data == address and not buffer[: 10**8].any()
    """)


@pytest.mark.slow
def test_threads_grow_their_own_and_shared_buffers_at_once() -> None:
    assert_passes("""
        from concurrent.futures import ThreadPoolExecutor

        def fill(number):
            own = reserve(10**9)
            own[: 10**7] = shared[number : 10**8 : 4096] = number + 1
            return (own[: 10**7] == number + 1).all()

        with ThreadPoolExecutor(3) as threads:
            for _ in range(5):
                shared = reserve(10**9)
                assert all(threads.map(fill, range(3)))
                assert (shared[: 4096 * 24_000].reshape(-1, 4096)[:, :3] == [1, 2, 3]).all()
    """)


@pytest.mark.skipif(not Path("/sys/kernel/mm/transparent_hugepage").exists(), reason="there are no huge pages")
def test_the_same_parts_get_huge_pages_as_without_a_limit() -> None:
    assert_passes(r"""
        import re

        buffer = reserve(10**9, (4 << 20, 8 << 20))
        buffer[: 16 << 20] = 1
        areas = re.findall(r"(?ms)^(\w+)-(\w+) .*?^VmFlags:([^\n]*)", open("/proc/self/smaps").read())
        huge = {(int(start, 16), int(end, 16)) for start, end, flags in areas if "hg" in flags.split()}
        assert (buffer.ctypes.data + (4 << 20), buffer.ctypes.data + (12 << 20)) in huge
    """)


@pytest.mark.parametrize(
    "steps, has_traceback",
    [
        ("buffer = reserve(10**9)", False),
        ("faulthandler.enable(); buffer = reserve(10**9)", True),
        ("first = reserve(10**9); faulthandler.enable(); buffer = reserve(10**9)", True),
    ],
)
@pytest.mark.parametrize("address", ["8", "buffer.ctypes.data + 2 * 10**9"])
def test_other_faults_still_crash_and_reach_the_users_handler(steps: str, has_traceback: bool, address: str) -> None:
    done = run_under_limit(f"{steps}; buffer[0] = 1; print('written', flush=True); ctypes.string_at({address}, 8)")
    assert (done.returncode, done.stdout) == (-signal.SIGSEGV, "written\n")
    assert ("Fatal Python error" in done.stderr) == has_traceback


BLOCK_SIGNALS = "signal.pthread_sigmask(signal.SIG_BLOCK, signal.valid_signals())"


@pytest.mark.slow
@pytest.mark.parametrize(
    "before, during",
    [(BLOCK_SIGNALS, "pass"), ("pass", BLOCK_SIGNALS), ("pass", "faulthandler.enable()"),
     ("faulthandler.enable()", "faulthandler.disable()")],
)  # fmt: skip
def test_a_run_survives_what_the_user_does_to_signals(before: str, during: str) -> None:
    done = run_under_limit(f"""
        import signal, sim

        class Debug(sim.Fault):
            def start(self, cluster):
                {during}

        {before}
        shop = sim.System("shop", run={{"duration": "6s", "replications": 1}})
        shop.service("web", io="4s")
        shop.traffic("users", to="web", arrivals="poisson(8000/s)")
        shop.failure("debug", Debug("web-1"), at="1s")
        sim.run(shop, workers=1)
    """)
    assert (done.returncode, done.stderr) == (0, "")


def test_a_buffer_grows_directly_after_faulthandler_is_enabled() -> None:
    assert_passes("buffer = reserve(10**9); faulthandler.enable(); buffer[:: 10**8] = 1; assert buffer[10**8] == 1")


def test_a_fault_directly_after_faulthandler_is_enabled_still_crashes() -> None:
    done = run_under_limit("buffer = reserve(10**9); faulthandler.enable(); ctypes.string_at(8, 8)")
    assert done.returncode == -signal.SIGSEGV and "Fatal Python error" in done.stderr


def test_the_signal_handler_is_removed_with_the_last_buffer() -> None:
    assert_passes("""
        def is_caught():
            mask = open("/proc/self/status").read().split("SigCgt:")[1].split()[0]
            return int(mask, 16) >> 10 & 1

        buffer = reserve(10**9)
        assert is_caught()
        del buffer
        assert not is_caught()
    """)


def test_growth_beyond_the_limit_between_two_checks_ends_with_the_advice() -> None:
    done = run_under_limit("reserve(10**10)[::200_000] = 1")
    assert done.returncode == 2 and "limited to 1.0 GB (ulimit -v); raise the limit to 6 GB" in done.stderr


@pytest.mark.parametrize(
    "is_command, variables, pool",
    [(True, {}, "system"), (True, {"ARROW_DEFAULT_MEMORY_POOL": "mimalloc"}, "mimalloc"), (False, {}, "None")],
)
def test_only_a_command_chooses_pyarrows_pool_and_only_if_the_user_has_not(
    is_command: bool, variables: dict[str, str], pool: str
) -> None:
    start = "from sim.core.startup import prepare_for_imports; prepare_for_imports()" if is_command else "reserve(9)"
    done = run_under_limit(f"{start}; print(os.environ.get('ARROW_DEFAULT_MEMORY_POOL'))", **variables)
    assert done.stdout == f"{pool}\n"


@pytest.mark.parametrize(
    "limit_gb, threads, ending",
    [
        (0.5, 1, "raise the limit to 6 GB (most systems need only 2 GB)"),
        (4, 1, "raise the limit to 8 GB"),
        (
            2,
            3,
            "raise the limit to 18 GB. 3 workers share the limit, so fewer --workers need less",
        ),
    ],
)
def test_the_advice_names_a_higher_limit_and_workers_only_if_they_share_it(
    limit_gb: float, threads: int, ending: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    limit = ProcessLimit("address space", "v", "VmSize", int(limit_gb * 1e9))
    monkeypatch.setattr(limits, "process_limits", lambda: [limit])
    monkeypatch.setenv("ARROW_DEFAULT_MEMORY_POOL", "system")
    assert memory_advice(threads).endswith(ending)


def test_a_program_that_uses_pyarrow_is_told_about_its_pool() -> None:
    done = run_under_limit("import pyarrow; reserve(10**10)[::200_000] = 1")
    assert done.returncode == 2 and "ARROW_DEFAULT_MEMORY_POOL=system" in done.stderr


def test_strict_overcommit_bounds_the_free_space_and_the_threads(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    (tmp_path / "meminfo").write_bytes(b"CommitLimit:     3000000 kB\nCommitted_AS:    2000000 kB\n")
    monkeypatch.setattr(limits, "_PROC", tmp_path)
    monkeypatch.setattr(limits, "process_limits", list)
    monkeypatch.setattr(limits, "has_strict_overcommit", lambda: True)
    assert free_bytes() == 1_024_000_000
    assert (threads_that_fit(64), threads_that_fit(1)) == (2, 1)
    assert "vm.overcommit_memory=2" in memory_advice()
