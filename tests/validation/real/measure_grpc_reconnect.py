"""Measure how long grpc-go's clients keep failing after their server has returned, or print dsim's forecast of it.

python -m tests.validation.real.measure_grpc_reconnect forecast > data/grpc-reconnect-forecast.json
python -m tests.validation.real.measure_grpc_reconnect GO > data/grpc-reconnect.json

GO is the program `go`. It takes grpc-go from GOPATH, by default from Debian's package golang-google-grpc-dev.
All cases run side by side on 127.0.0.1, for about 7.5 minutes.
"""

import json
import os
import socket
import subprocess
import sys
from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any, NamedTuple

from sim.engine import simulate
from sim.scenario import load_text

CHANNELS, CALLS_PER_S = 200, 4
SCENARIO = Path(__file__).with_name("grpc-reconnect.yaml")
PROGRAM = """
package main

import (
    "context"; "fmt"; "net"; "os"; "strconv"; "sync"; "time"

    "google.golang.org/grpc"
    "google.golang.org/grpc/health"
    pb "google.golang.org/grpc/health/grpc_health_v1"
)

func must[T any](value T, err error) T {
    if err != nil { panic(err) }
    return value
}

func serve(address string) *grpc.Server {
    server := grpc.NewServer()
    pb.RegisterHealthServer(server, health.NewServer())
    go server.Serve(must(net.Listen("tcp", address)))
    return server
}

func succeeds(client pb.HealthClient) bool {
    ctx, cancel := context.WithTimeout(context.Background(), time.Second)
    defer cancel()
    _, err := client.Check(ctx, &pb.HealthCheckRequest{})
    return err == nil
}

func main() {
    if len(os.Args) == 1 { fmt.Print(grpc.Version); return }
    number := func(index int) time.Duration { return time.Duration(must(strconv.Atoi(os.Args[index]))) }
    address, channels, gap := "127.0.0.1:"+os.Args[1], number(2), time.Second/number(3)
    options := []grpc.DialOption{
        grpc.WithInsecure(), grpc.WithNoProxy(),
        grpc.WithDefaultServiceConfig(`{"loadBalancingConfig": [{"` + os.Args[4] + `": {}}]}`),
    }
    if number(6) > 0 { options = append(options, grpc.WithBackoffMaxDelay(number(6)*time.Second)) }
    server, clients := serve(address), make([]pb.HealthClient, channels)
    for index := range clients {
        clients[index] = pb.NewHealthClient(must(grpc.Dial(address, options...)))
        if !succeeds(clients[index]) { panic("a call failed before the outage") }
    }
    server.Stop()
    returns := time.Now().Add(number(5) * time.Second)
    var all sync.WaitGroup
    for index, client := range clients {
        all.Add(1)
        go func(phase time.Duration, client pb.HealthClient) {
            defer all.Done()
            time.Sleep(phase)
            for ticks := time.Tick(gap); !succeeds(client); <-ticks {}
            fmt.Println(time.Since(returns).Seconds())
        }(gap*time.Duration(index)/channels, client)
    }
    time.Sleep(time.Until(returns))
    serve(address)
    all.Wait()
}
"""


class Case(NamedTuple):
    balance: str
    outage_s: int
    cap_s: int = 0
    """The longest back-off; 0 keeps the default."""

    def __str__(self) -> str:
        return f"{self.balance}, {self.outage_s} s" + (f", cap {self.cap_s} s" if self.cap_s else "")


CASES = (
    *(Case(balance, outage_s) for balance in ("pick_first", "round_robin") for outage_s in (20, 60, 300)),
    Case("pick_first", 300, 10),
)


def simulated_delays_s(case: Case, channels: int = CHANNELS) -> list[float]:
    """Return the time from the server's return to the first successful call, for each simulated channel."""
    changes = {"failures.outage.for": f"{case.outage_s}s", "traffic.client.balance": case.balance}
    if case.cap_s:
        changes["traffic.client.transport"] = f"{{grpc-go@1.60: {{max_reconnect_backoff: {case.cap_s}s}}}}"
    model = load_text(SCENARIO.read_text("utf-8"), SCENARIO.name, changes).resolve("baseline")
    failed = (simulate(model, number).scope("source", "client").unsuccessful_count for number in range(channels))
    return sorted((count + 0.5) / CALLS_PER_S - case.outage_s for count in failed)  # the crash is between two calls


def measured_delays_s(program: Path, case: Case) -> list[float]:
    with socket.socket() as reservation:  # keeps the port from other programs during the outage, but does not listen
        reservation.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        reservation.bind(("127.0.0.1", 0))
        command = [str(word) for word in (program, reservation.getsockname()[1], CHANNELS, CALLS_PER_S, *case)]
        output = subprocess.check_output(command, text=True, timeout=case.outage_s + 170)
    return sorted(round(float(line), 3) for line in output.split())


def record(go: str, cases: Sequence[Case] = CASES) -> dict[str, Any]:
    with TemporaryDirectory() as folder, ThreadPoolExecutor(len(cases)) as threads:
        program = Path(folder, "measured")
        program.with_suffix(".go").write_text(PROGRAM)
        env = {"GOPATH": "/usr/share/gocode", **os.environ, "GO111MODULE": "off", "CGO_ENABLED": "0"}
        subprocess.run([go, "build", "measured.go"], cwd=folder, env=env, check=True)
        commands = {"grpc-go": [str(program)], "go": [go, "env", "GOVERSION"]}
        versions = {name: subprocess.check_output(command, text=True).strip() for name, command in commands.items()}
        delays_s = list(threads.map(partial(measured_delays_s, program), cases))
    return versions | {"delays_s": dict(zip(map(str, cases), delays_s, strict=True))}


def forecast() -> dict[str, Any]:
    return {"delays_s": {str(case): simulated_delays_s(case) for case in CASES}}


if __name__ == "__main__":
    print(json.dumps(forecast() if sys.argv[1] == "forecast" else record(sys.argv[1])))
