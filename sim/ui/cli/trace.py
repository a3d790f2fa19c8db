"""`dsim trace`: export simulated requests as OpenTelemetry traces."""

from sim.ui.cli.lazy import EVERY_MODULE

__lazy_modules__ = EVERY_MODULE

from pathlib import Path
from typing import Annotated

import typer

from sim.core.errors import DsimError
from sim.core.shell import quote_argument
from sim.core.units import UnitError, parse_share
from sim.experiment.live import trace_requests
from sim.experiment.selection.breakdown.traced_request import RequestTraces
from sim.experiment.storage.folder import check_file_writable, write_atomically
from sim.importers.telemetry.export import encode_otlp
from sim.scenario.analysis import explain_scenario
from sim.ui.cli import options
from sim.ui.cli.errors import exit_status
from sim.ui.cli.output import escape_control_characters
from sim.ui.cli.progress import announce_compilation

MOST_CALLS = 500_000


def trace(
    file: options.ScenarioFile,
    out: Annotated[
        Path,
        typer.Option(help="The file to write: .json, or .jsonl for one message per line; also .gz.", metavar="FILE"),
    ] = Path("traces.json"),
    sampled: Annotated[
        str, typer.Option(help="Keep one trace in N: 50%, 25%, 10% and so on.", metavar="SHARE")
    ] = "100%",
    variant: Annotated[
        str | None, typer.Option(help="The variant to trace; by default the baseline.", metavar="NAME")
    ] = None,
    seed: options.Seed = None,
    changes: options.Changes = None,
    plugins: options.Plugins = None,
    quiet: options.Quiet = False,
) -> None:
    """Simulate a scenario, and write its requests as OpenTelemetry traces, which open in Jaeger."""
    with exit_status("nothing was written"):
        check_file_writable(out)
        one_in = _sampling_ratio(sampled)
        scenario = options.load_command_scenario(
            file, [*(changes or ()), *([] if seed is None else [f"run.seed={seed}"])], plugins, strict=False
        )
        model = scenario.resolve(variant or scenario.baseline)
        calls = (
            sum(call.attempts_per_s for call in explain_scenario(scenario, model.variant).calls) * model.run.duration_s
        )
        if calls > MOST_CALLS * one_in:
            advice = f"write --sampled {100.0 / 10 ** len(str(int(calls / MOST_CALLS))):g}%, or a shorter run.duration"
            raise DsimError(f"{file}: makes about {calls:,.0f} calls; at most {MOST_CALLS:,} can be traced; {advice}")
        announce_compilation(not quiet)
        traced = trace_requests(scenario, model.variant, from_s=model.run.warmup_s, one_in=one_in)
        content, spans = encode_otlp(traced, model, out)
        write_atomically(out, content)
        if not quiet:
            print(
                escape_control_characters(
                    f"{out} is written: {spans:,} spans of {len(RequestTraces(traced)):,} requests."
                )
            )
            print(
                escape_control_characters(
                    f"Open it in Jaeger (Search, Upload), or get the scenario back: dsim fit {quote_argument(out)}"
                )
            )


def _sampling_ratio(sampled: str) -> int:
    try:
        share = parse_share(sampled)
    except UnitError as error:
        raise DsimError(f"--sampled: {error}") from None
    if not 1e-9 < share <= 1.0 or abs(round(1.0 / share) * share - 1.0) > 0.02:
        raise DsimError(f"--sampled: got {sampled}; must be 1/N for a whole N, such as 50%, 25%, 10% or 1%")
    return round(1.0 / share)
