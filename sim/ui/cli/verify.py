"""`dsim verify`: a scenario's forecast beside later measurements."""

from typing import Annotated

import typer

from sim.ui.cli import options
from sim.ui.cli.errors import ExitStatus, exit_status
from sim.ui.cli.output import print_answer, print_json


def verify(
    file: options.ScenarioFile,
    measurements: Annotated[
        list[str], typer.Argument(help="Load tests, traces, access logs or metrics.", metavar="MEASUREMENTS…")
    ],
    variant: options.OneVariant = None,
    sampled: Annotated[
        str | None, typer.Option(help="The share of traces that was kept, e.g. 10%.", metavar="SHARE")
    ] = None,
    *,
    log_format: options.LogFormat = None,
    changes: options.Changes = None,
    plugins: options.Plugins = None,
    quiet: options.Quiet = False,
    as_json: options.AsJson = False,
) -> None:
    """Compare a scenario's forecast with a later recording or load test.

    The exit status is 1 if a throughput or a share of errors is outside its range, or more than 1 in 10 of the times.
    """
    with exit_status():
        from sim.importers.verification.verify import verify as verify_forecast

        scenario = options.RunOptions(changes=changes, plugins=plugins).load_scenario(file)
        result = verify_forecast(scenario, measurements, variant=variant, sampled=sampled, log_format=log_format)
        if as_json:
            print_json(result.to_json())
        elif not quiet:
            print_answer(result.sentences, [result.table()])
    if not result.holds:
        raise typer.Exit(ExitStatus.VIOLATED)
