"""Cases for the keys of channels: a pipeline whose second stage is too slow."""

from tests.scenario.language.inert_cases import Case, case

PIPELINE = """\
scenario: s
run: {duration: 2s, warmup: 400ms, drain: 1s, window: 500ms}
services:
  api:
    channels: {jobs: {buffer: 2}, others: {buffer: 1}}
    workers:
      first: {count: 2, range: jobs, steps: [{io: exponential(9ms)}]}
      second: {range: others, steps: [{io: exponential(9ms)}]}
    steps: [{send: jobs}, {select: {send: others, timeout: 2ms, else: [{io: 1ms}]}}]
traffic:
  users: {to: api, arrivals: poisson(150/s)}
"""
API = "services.api"
SELECT = f"{API}.steps.1.select"
CHANNELS: dict[str, Case] = {
    "ServiceForm.channels": case(PIPELINE, f"{API}.channels", "{jobs: {buffer: 9}, others: {}}"),
    "ServiceForm.workers": case(
        PIPELINE, f"{API}.workers", "{all: {count: 3, range: [jobs, others], steps: [{io: exponential(9ms)}]}}"
    ),
    "ChannelForm.buffer": case(PIPELINE, f"{API}.channels.jobs.buffer", "0", "9"),
    "WorkersForm.count": case(PIPELINE, f"{API}.workers.first.count", "1", "3"),
    "WorkersForm.range": case(
        PIPELINE,
        f"{API}.workers.first.range",
        "[jobs, others]",
        "[others, jobs]",
        as_is=False,
        also=f"{API}.workers.second=null",
    ),
    "WorkersForm.steps": case(PIPELINE, f"{API}.workers.first.steps", "[{io: 3ms}]"),
    "SendForm.send": case(
        PIPELINE, f"{API}.steps.0.send", "jobs", "others", as_is=False, also=f"{SELECT}.send=[jobs, others]"
    ),
    "SendForm.reply": case(PIPELINE, f"{API}.steps.0.reply", "true"),
    "SelectForm.select": case(PIPELINE, SELECT, "{send: others, else: [{io: 1ms}]}"),
    "SelectingForm.send": case(PIPELINE, f"{SELECT}.send", "[jobs, others]"),
    "SelectingForm.reply": case(PIPELINE, f"{SELECT}.reply", "true"),
    "SelectingForm.timeout": case(PIPELINE, f"{SELECT}.timeout", "1ms", "9ms"),
    "SelectingForm.else": case(PIPELINE, f"{SELECT}.else", "[{io: 5ms}]"),
}
