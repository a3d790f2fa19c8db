"""`python -m benchmarks.fit`: time and memory of `dsim fit` for a million spans, beside those of parsing their JSON."""

import os
import random
import subprocess
import sys
import time
from pathlib import Path
from tempfile import TemporaryDirectory

SPANS = 1_000_000
SERVICES = (10, 300)
PARSE = "import gc, json, sys; gc.disable(); all(map(json.loads, open(sys.argv[1])))"


def scenario(services: int) -> str:
    """A gateway with an endpoint for each chain of three services, the last of them in a loop."""
    dice, chains = random.Random(1), range(0, services - 1, 3)
    lines = ["scenario: large", "network: {same_zone: {latency: 0.3ms}}", "services:", "  gate:", "    endpoints:"]
    lines += [
        f"      e{n % 30}: [{{io: 1ms}}, {{choose: [{_options(chains, n)}]}}]" for n in range(min(len(chains), 30))
    ]
    for n in chains:
        loop = f"{{repeat: {{times: 1..3, steps: [{{call: s{n + 2}}}]}}}}"
        for number, more in enumerate((f", {{call: s{n + 1}}}", f", {loop}", "")):
            lines.append(f"  s{n + number}: {{steps: [{{io: exponential({dice.randint(2, 9)}ms)}}{more}]}}")
    mix = ", ".join(f"gate.e{n}: 1" for n in range(min(len(chains), 30)))
    lines.append(f"traffic: {{users: {{to: {{{mix}}}, arrivals: poisson(100/s)}}}}")
    return "\n".join([*lines, f"run: {{duration: {SPANS // 1010}s, warmup: 0s}}"])


def _options(chains: range, endpoint: int) -> str:
    return ", ".join(f"{{weight: 1, steps: [{{call: s{n}}}]}}" for n in chains[endpoint::30])


def measured(*command: object) -> tuple[float, float]:
    """Seconds of CPU, and the most memory in MB."""
    process = subprocess.Popen([sys.executable, *map(str, command)])
    _, status, used = os.wait4(process.pid, 0)
    assert status == 0
    return used.ru_utime + used.ru_stime, used.ru_maxrss / 1024


def main() -> None:
    with TemporaryDirectory() as name:
        folder = Path(name)
        for services in SERVICES:
            (folder / "large.yaml").write_text(scenario(services))
            for file in (folder / "traces.jsonl", folder / "traces.json"):
                measured("-m", "sim", "trace", folder / "large.yaml", "--out", file, "--quiet")
            parse_s, _ = measured("-c", PARSE, folder / "traces.jsonl")
            for file in (folder / "traces.jsonl", folder / "traces.json"):
                began_s = time.perf_counter()
                cpu_s, most_mb = measured(
                    "-m", "sim", "fit", file, "--out", folder / "fitted.yaml", "--force", "--quiet"
                )
                taken = f"{time.perf_counter() - began_s:.1f} s, {cpu_s / parse_s:.1f} × parsing, {most_mb:.0f} MB"
                print(f"{services} services, {file.name} of {file.stat().st_size / 1e6:.0f} MB: {taken}", flush=True)


if __name__ == "__main__":
    main()
