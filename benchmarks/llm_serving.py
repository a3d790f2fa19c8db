"""Fit the gallery's LLM server to recordings of vLLM, and print its errors: `python -m benchmarks.llm_serving FOLDER`.

The recordings are `bench/examples/GPU/MODEL/vllm/requests.jsonl` of casys-kaist/LLMServingSim (commit 5daddb2, MIT),
saved as `GPU_MODEL.jsonl`. Every replay has the arrivals and the sizes of all requests, but the fit sees only the times
of the first 100.
"""

import argparse
import runpy
from functools import cache
from pathlib import Path
from typing import Any

import numpy as np
import pandas as pd
from scipy.optimize import least_squares

import sim
from sim.scenario.gallery import gallery_scenarios

FITTED_REQUESTS, MOST_ITERATIONS = 100, 12
COEFFICIENTS = ("step_s", "token_s", "context_s")
AMPLE_TOKENS = 10**6
SERVERS = {
    "RTXPRO6000_Llama-3.1-8B": {"max_running": 128, "kv_tokens": AMPLE_TOKENS},
    "RTXPRO6000_Qwen3-32B": {"max_running": 128, "kv_tokens": AMPLE_TOKENS},
    "RTX4090_Llama-3.1-8B": {"max_running": 256, "kv_tokens": 41_408},
    "RTXPRO6000_Qwen3-30B-A3B": {"max_running": 128, "kv_tokens": AMPLE_TOKENS},
}
"""The limits that the authors give. Only the RTX 4090 filled its KV cache. The last server has two engines with these
limits (`data_parallel_size: 2`), which the model does not have."""
TIMES_S: dict[str, tuple[float, float]] = {}
"""The time to the first and to the last token of each request of the latest replay."""


@cache
def timed_engine() -> Any:
    """Return the gallery's engine, extended to note the times of each request."""
    engine = runpy.run_path(str(gallery_scenarios()["llm_serving"].with_suffix(".py")))["LlmEngine"]

    class TimedEngine(engine):  # type: ignore[misc,valid-type]
        async def replay(self, key: int, request_id: str, input_toks: int, output_toks: int) -> None:
            start_s = self.now
            first_s = await self.generate(key, input_toks, output_toks)
            TIMES_S[request_id] = first_s, self.now - start_s

    return TimedEngine


def replay(file: Path, requests: pd.DataFrame, coefficients: np.ndarray) -> np.ndarray:
    """Return the simulated seconds to the first and to the last token; shape (requests, 2)."""
    engine = timed_engine()(**SERVERS[file.stem], **dict(zip(COEFFICIENTS, coefficients.tolist(), strict=True)))
    trace = {"file": file, "column": "queued_ts", "unit": "s", "fields": ["request_id", "input_toks", "output_toks"]}
    run = {"duration": f"{np.ptp(requests['queued_ts']) + 1:.0f}s", "warmup": "0s", "drain": "1h", "replications": 1}
    system = {
        "scenario": "replay",
        "run": run,
        "services": {"gpu": {"process": engine}},
        "traffic": {"users": {"to": "gpu.replay", "arrivals": {"trace": trace}}},
    }
    TIMES_S.clear()
    sim.run(system, workers=1)
    return np.array([TIMES_S[name] for name in requests["request_id"]])


def recorded_times_s(requests: pd.DataFrame) -> np.ndarray:
    return requests[["first_token_ts", "last_token_ts"]].sub(requests["queued_ts"], axis=0).to_numpy()


def fit(file: Path, requests: pd.DataFrame) -> np.ndarray:
    """Return the coefficients with the least squared errors of both times, starting from the gallery's."""
    start = np.array([getattr(timed_engine(), name) for name in COEFFICIENTS])
    recorded = recorded_times_s(requests)[:FITTED_REQUESTS]

    def errors_s(factors: np.ndarray) -> np.ndarray:
        return np.ravel(replay(file, requests, start * factors)[:FITTED_REQUESTS] - recorded)

    # Times jump when a request moves to another step, so the differences must be coarse.
    found = least_squares(errors_s, np.ones(3), bounds=(0.01, 100), diff_step=0.05, ftol=0.01, max_nfev=MOST_ITERATIONS)
    return np.asarray(start * found.x)


def figures(times_s: np.ndarray, outputs: np.ndarray) -> dict[str, float]:
    first_s, last_s = times_s.T
    return {
        "mean latency": last_s.mean(),
        "p99 latency": float(np.quantile(last_s, 0.99)),
        "mean time to first token": first_s.mean(),
        "mean time per output token": np.mean((last_s - first_s) / np.maximum(outputs - 1, 1)),
    }


def report(file: Path) -> None:
    requests = pd.read_json(file, lines=True, dtype=False, precise_float=True)
    coefficients = fit(file, requests)
    print(file.stem, *(f"{name}={value:.3g}" for name, value in zip(COEFFICIENTS, coefficients, strict=True)))
    both = recorded_times_s(requests), replay(file, requests, coefficients)
    for label, part in ("fitted", slice(FITTED_REQUESTS)), ("held out", slice(FITTED_REQUESTS, None)):
        recorded, simulated = (figures(times_s[part], requests["output_toks"].to_numpy()[part]) for times_s in both)
        for name, value_s in recorded.items():
            print(f"  {label:9}{name:27}{value_s:8.4f} s {simulated[name] / value_s - 1:+7.1%}", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(prog="python -m benchmarks.llm_serving", description=__doc__)
    parser.add_argument("folder", type=Path, help="the folder with the recordings")
    folder = parser.parse_args().folder
    files = [folder / f"{name}.jsonl" for name in SERVERS]
    if missing := [file for file in files if not file.is_file()]:
        parser.error(f"{missing[0]}: there is no such file")
    for file in files:
        report(file)


if __name__ == "__main__":
    main()
