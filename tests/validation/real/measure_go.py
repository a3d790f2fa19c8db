"""Measures Go's scheduler, and Go's pool of connections against Node. Prints what `data/go.json` keeps.

python -m tests.validation.real.measure_go GO CGROUP > tests/validation/real/data/go.json

GO is the program `go`; CGROUP is as in `measure_cpu.py`. It needs `node`, whose server listens on 127.0.0.1.
"""

import json
import os
import subprocess
import sys
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

import numpy as np

from tests.validation.real.measure_cpu import inside

BURSTS, AT_ONCE, EVERY_MS = 40, 4, 370
SPREAD_MS, CONNECTIONS = 40, 3000
PROGRAM = """
package main

import ("fmt"; "io"; "net/http"; "os"; "strconv"; "strings"; "sync"; "sync/atomic"; "syscall"; "time")

var all sync.WaitGroup
var sink uint64

func number(n int) int { value, _ := strconv.Atoi(os.Args[n]); return value }
func start(f func()) { all.Add(1); go func() { defer all.Done(); f() }() }
func work(rounds int) { x := sink; for range rounds { x = x*x + 12345 }; sink = x }
func used() float64 {
    var of syscall.Rusage
    syscall.Getrusage(0, &of)
    return float64(of.Utime.Nano()+of.Stime.Nano()) / 1e9
}

// Two goroutines never wait. Prints how long each turn was.
func turns() {
    var last atomic.Int32
    began := time.Now()
    since, found := began, make(chan float64, 9999)
    for me := range int32(2) {
        start(func() {
            for time.Since(began) < 4*time.Second {
                if last.Swap(me) != me { found <- time.Since(since).Seconds(); since = time.Now() }
            }
        })
    }
    all.Wait()
    close(found)
    for seconds := range found { fmt.Println(seconds) }
}

// Requests of about 20 ms come some at a time. Prints their latencies, then the CPU time of one.
func bursts(count, atOnce, everyMs int) {
    before := used()
    work(1e8)
    rounds := int(1e8 * 0.020 / (used() - before))
    before, began := used(), time.Now().Add(time.Second/2)
    for n := range count {
        due := began.Add(time.Duration(n*everyMs) * time.Millisecond)
        time.Sleep(time.Until(due))
        for range atOnce { start(func() { work(rounds); fmt.Println(time.Since(due).Seconds()) }) }
    }
    all.Wait()
    fmt.Println((used() - before) / float64(count*atOnce))
}

// Each connection is used again about when Node closes it. Prints 1 for each request that fails.
func race(port, count, spreadMs int) {
    for n := range count {
        time.Sleep(3 * time.Millisecond)
        start(func() {
            client := http.Client{Transport: &http.Transport{}}
            defer client.CloseIdleConnections()
            post := func() int {
                answer, err := client.Post(fmt.Sprint("http://127.0.0.1:", port), "", strings.NewReader("x"))
                if err != nil { return 1 }
                io.ReadAll(answer.Body)
                return 0
            }
            post()
            time.Sleep(6*time.Second + time.Duration((n*617%count-count/2)*spreadMs*1e6/count))
            fmt.Println(post())
        })
    }
    all.Wait()
}

func main() {
    switch os.Args[1] {
    case "turns": turns()
    case "bursts": bursts(number(2), number(3), number(4))
    case "race": race(number(2), number(3), number(4))
    }
}
"""
SERVER = """
const server = require('http').createServer((request, response) => request.resume().on('end', () => response.end()));
server.listen(0, '127.0.0.1', () => console.log(String(server.address().port)));
"""


def numbers(program: Path, gomaxprocs: int, *words: Any) -> np.ndarray:
    printed = subprocess.check_output([program, *map(str, words)], env={"GOMAXPROCS": str(gomaxprocs)}, text=True)
    return np.array(printed.split(), float)


def limited(program: Path, cgroup: Path, gomaxprocs: int) -> dict[str, float]:
    """With 50 ms in each 100 ms."""
    (cgroup / "cpu.cfs_quota_us").write_text("50000")
    found = numbers(program, gomaxprocs, "bursts", BURSTS, AT_ONCE, EVERY_MS)
    (cgroup / "cpu.cfs_quota_us").write_text("-1")
    quantiles = {f"p{q}_s": float(np.percentile(found[:-1], q)) for q in (50, 95)}
    return {"work_s": found[-1], "mean_s": found[:-1].mean(), **quantiles}


def race(program: Path) -> dict[str, float]:
    """The share that fails, times the spread of the idle times, is how long the race lasts."""
    with subprocess.Popen(["node", "-e", SERVER], stdout=subprocess.PIPE, text=True) as server:
        try:
            assert server.stdout is not None
            failed = numbers(program, 1, "race", int(server.stdout.readline()), CONNECTIONS, SPREAD_MS)
        finally:
            server.terminate()
    return {"failed": int(failed.sum()), "lasts_s": failed.mean() * SPREAD_MS / 1000}


def main(go: str, cgroup: Path) -> None:
    with TemporaryDirectory() as folder:
        program = Path(folder) / "measured"
        program.with_suffix(".go").write_text(PROGRAM)
        subprocess.run([go, "build", "measured.go"], cwd=folder, env=os.environ | {"CGO_ENABLED": "0"}, check=True)
        with inside(cgroup):
            turns_s = numbers(program, 1, "turns")
            found = {
                "turns": {f"p{q}_s": np.percentile(turns_s, q) for q in (5, 50, 95)},
                "limited": {count: limited(program, cgroup, count) for count in (1, 2)},
                "race": race(program),
            }
    commands = {"go": [go, "env", "GOVERSION"], "node": ["node", "-v"]}
    versions = {name: subprocess.check_output(command, text=True).strip() for name, command in commands.items()}
    print(json.dumps(found | versions, indent=1))


if __name__ == "__main__":
    main(sys.argv[1], Path(sys.argv[2]))
