"""Go programs for wasip1 run in simulated time, repeatably and without access to the machine."""

import os
import shutil
import subprocess
from pathlib import Path

import pytest
import wasmtime

import sim
from sim.systems.maelstrom import launch
from sim.systems.maelstrom.clients import Clients
from sim.systems.maelstrom.network import Network
from sim.systems.maelstrom.settings import Settings
from sim.systems.maelstrom.wasm import node
from sim.systems.maelstrom.wasm.guest import CompiledProgram

EXAMPLE, PROBE = Path(__file__).parents[3] / "docs/extending/broadcast.go", Path(__file__).with_name("probe.go")
MODULE = """(module
  (import "wasi_snapshot_preview1" "random_get" (func $random (param i32 i32) (result i32)))
  (import "wasi_snapshot_preview1" "sock_accept" (func $accept (param i32 i32 i32) (result i32)))
  (import "wasi_snapshot_preview1" "sched_yield" (func $yield (result i32)))
  (import "wasi_snapshot_preview1" "proc_exit" (func $exit (param i32)))
  (memory (export "memory") 1)
  (func $start (export "_start") %s))"""


@pytest.fixture(scope="module")
def build(tmp_path_factory, pytestconfig):
    def go(*arguments):
        return subprocess.run(["go", *arguments], env=variables, cwd=folder, capture_output=True, text=True)

    def build_program(source):
        result = go("build", "-o", program := folder / f"{source.stem}.wasm", source)
        assert result.returncode == 0, result.stderr
        return program

    folder = tmp_path_factory.mktemp("go")
    variables = os.environ | {"GOOS": "wasip1", "GOARCH": "wasm", "GOPROXY": "off", "GOTOOLCHAIN": "local"}
    # Go keeps its settings in a home of its own. The build cache outlives the session, because compiling the standard
    # library takes most of the time of these tests.
    variables |= dict.fromkeys(["HOME", "XDG_CONFIG_HOME", "APPDATA"], str(folder))
    variables.setdefault("GOCACHE", str(pytestconfig.cache.mkdir("go-build")))
    if has_go := shutil.which("go"):
        go("telemetry", "off")
    if not has_go or "go1.21" not in go("list", "-f", "{{context.ReleaseTags}}", "unsafe").stdout:
        (pytest.fail if os.environ.get("DSIM_NEEDS_GO") else pytest.skip)("needs Go 1.21 or newer")
    return build_program


@pytest.fixture(scope="module")
def probe(build):
    return build(PROBE)


def error_of(program, *args):
    """Run one node in the test's own process, until it fails."""
    network = Network(Settings(str(program), "echo", **launch.maelstrom.__kwdefaults__ | {"args": args}))
    try:
        clients = Clients(network, [node.WasmNode("n1", network, CompiledProgram(str(program)))])
        network.env.run(network.env.process(clients.run()))
    except sim.DsimError as error:
        return str(error)
    pytest.fail("the node did not fail")


@pytest.mark.slow
def test_the_example_survives_partitions_and_a_seed_repeats_every_message(build, capfd):
    program, logs = build(EXAMPLE), []
    flags = {"time_limit": 2, "rate": 50, "nemesis": "partition", "nemesis_interval": 1, "log_net_recv": True}
    for test_count in 1, 2:
        result = sim.maelstrom(program, "broadcast", test_count=test_count, **flags)
        assert result.valid and result.operations["ok"] > 80 and not result.warnings
        logs.append(capfd.readouterr().err)
    assert logs[1].startswith(logs[0]) and logs[1] != 2 * logs[0] and logs[0].count('"gossip"') > 20
    assert "All 2 seeds are valid." in str(result)


@pytest.mark.parametrize(
    "action, expected",
    [
        ("loop", ["an endless loop", "in main.spin"]),
        ("panic", ["panic: assignment to entry in nil map", "probe.go:"]),
        ("memory", ["ran out of memory", "at most 1 GiB"]),
        ("deadlock", ["all goroutines are asleep", "[chan receive]"]),
        ("signal", ["status 0", "stderr: got a request"]),
        ("clock", ["n1 at 3.01", "stderr: 1800000000 3010"]),
        ("files", ["stderr: true true true true 0\n  stderr: logged", "has no files"]),
    ],
)
def test_what_a_go_program_can_do(probe, tmp_path, monkeypatch, action, expected):
    if action == "loop":
        monkeypatch.setattr(node, "BUSY_S", 0.5)
    (folder := tmp_path / "data").mkdir()
    (folder / "existing").touch()
    error = error_of(probe, action, str(folder))
    assert all(text in error for text in expected), error
    assert os.listdir(folder) == ["existing"]


@pytest.mark.parametrize(
    "source, expected",
    [
        (MODULE % "", "the program ended"),
        (MODULE % "unreachable", "unreachable"),
        (MODULE % "(call $start)", "call stack exhausted"),
        (MODULE % "(loop (drop (call $yield)) (br 0))", "yields in an endless loop"),
        (MODULE % "(drop (call $random (i32.const 65535) (i32.const 2)))", "outside the program's memory"),
        (MODULE % "(call $exit (call $accept (i32.const 3) (i32.const 0) (i32.const 0)))", "52\n  sock_accept failed"),
        (MODULE % "(call $exit (i32.add (memory.grow (i32.const 20000)) (i32.const 10)))", "status 9"),
        ('(module (import "gojs" "debug" (func)))', "GOOS=wasip1"),
        ("(module)", "does not export _start"),
        (b"\0asm\1\0\0\0os_signal.loop", "is not a valid WASI module"),
    ],
    ids=range(10),
)
def test_a_faulty_module_gets_a_clear_error(tmp_path, source, expected):
    (program := tmp_path / "node.wasm").write_bytes(source if isinstance(source, bytes) else wasmtime.wat2wasm(source))
    assert expected in error_of(program)


GREEDY_MODULE = """(module
  (import "wasi_snapshot_preview1" "fd_write" (func $write (param i32 i32 i32 i32) (result i32)))
  (import "wasi_snapshot_preview1" "random_get" (func $random (param i32 i32) (result i32)))
  (import "wasi_snapshot_preview1" "proc_exit" (func $exit (param i32)))
  (memory (export "memory") 2000) %s
  (func (export "_start") %s))"""
WRITE = "(drop (call $write (i32.const 2) (i32.const 0) (i32.const %d) (i32.const 8)))"
GROW_TABLE = "(table.grow (ref.null func) (i32.const 2000000))"
GREEDY_PARTS = {
    "growing table": ("(table 1 funcref)", f"(call $exit (i32.add {GROW_TABLE} (i32.const 10)))", "status 9"),
    "large table": ("(table 2000000 funcref)", "", "4 tables of 1,000,000 entries"),
    "many tables": ("(table 1 funcref)" * 5, "", "4 tables of 1,000,000 entries"),
    "second memory": ("(memory 1)", "", "one memory of at most 1 GiB"),
    "shared memory": ("(memory 1 1 shared)", "", "one memory of at most 1 GiB"),
    "managed heap": ("(type $a (array i8))", "(drop (array.new_default $a (i32.const 9)))", "not a valid WASI module"),
    "long line": ("", "(i32.store (i32.const 4) (i32.const 40000000))" + 2 * (WRITE % 1), "64 MiB for one line"),
    "many buffers": ("", WRITE % 100_000, "at most 65,536"),
    "random bytes": ("", "(drop (call $random (i32.const 0) (i32.const 70000000)))", "64 MiB for random bytes"),
}


@pytest.mark.parametrize("name", GREEDY_PARTS)
def test_nothing_escapes_the_memory_limit(tmp_path, name):
    declarations, code, expected = GREEDY_PARTS[name]
    (program := tmp_path / "node.wasm").write_bytes(wasmtime.wat2wasm(GREEDY_MODULE % (declarations, code)))
    assert expected in error_of(program)


def test_unread_messages_have_a_limit(probe, monkeypatch):
    monkeypatch.setattr(node, "MAX_TRANSFER_BYTES", 10)
    assert "of unread messages" in error_of(probe, "clock")


def test_the_missing_extra_is_named(tmp_path, monkeypatch):
    (program := tmp_path / "node").write_bytes(wasmtime.wat2wasm("(module)"))
    monkeypatch.setattr(launch, "find_spec", lambda name: None)
    with pytest.raises(sim.DsimError, match=r"dsim\[wasm\]"):
        sim.maelstrom(program)
