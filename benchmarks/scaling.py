"""`python -m benchmarks.scaling RESULTS`: forecast two and four cores from load tests on one.

RESULTS is test_scripts/results_20200322_211432.log of https://github.com/MaartenSmeets/db_perftest (commit 717c513,
MIT licence): Java services on PostgreSQL, under wrk. The runs with four cores for wrk and a pool of 20 are used.
"""

import sys
from pathlib import Path
from tempfile import TemporaryDirectory

import pandas as pd

import sim
from sim.importers.fitting.fit import Fit
from sim.scenario.analysis import saturation_range

COLUMNS = {"concurrency": "users", "req_sec_tot": "throughput", "lat_avg": "mean_ms", "duration": "duration_s"}


def fit_one_core(runs: pd.DataFrame) -> Fit:
    with TemporaryDirectory() as folder:
        Path(folder, "compose.yaml").write_text("services: {app: {build: ., ports: ['80:80'], cpus: 1}}\n")
        runs[list(COLUMNS)].rename(columns=COLUMNS).to_csv(Path(folder, "stages.csv"), index=False)
        return sim.fit(folder)


def main(file: str) -> None:
    results, rows = pd.read_csv(file), []
    results["req_sec_tot"] = pd.to_numeric(results["req_sec_tot"], errors="coerce")
    results = results.query("cpus_load == 4 and req_sec_tot > 0 and (poolsize == 20 or pool_used == 'no')")
    for name, runs in results.groupby("description"):
        capacity = runs.groupby("cpus_service")["req_sec_tot"].max()
        fit = fit_one_core(runs.query("cpus_service == 1"))
        for cores in (2, 4):
            span, real = saturation_range(fit.changed({"services.app.cores.limit": cores})), capacity[cores]
            errors = {"dsim": span.value / real - 1.0, "napkin": cores * capacity[1] / real - 1.0}
            ends = {"low": span.low, "high": span.high, "held": span.low <= real <= span.high}
            rows.append({"service": name, "cores": cores, "measured": real, **errors, **ends})
    table = pd.DataFrame(rows)
    print(table.round(2).to_string(index=False))
    print("Median absolute error:", table[["dsim", "napkin"]].abs().groupby(table["cores"]).median().round(2), sep="\n")


if __name__ == "__main__":
    main(sys.argv[1])
