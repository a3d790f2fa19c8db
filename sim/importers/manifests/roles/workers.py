"""Recognize containers that serve no requests: queue workers with their concurrency, schedulers and one-off jobs.

The programs, their options and their defaults are listed with their sources in `products.toml`.
"""

import math
import re
from collections.abc import Mapping
from dataclasses import replace
from typing import Any

from sim.importers.command_lines import CommandLine
from sim.importers.known import Background, Basis, Fact, QueueConsumer
from sim.importers.manifests.roles.worker_settings import consume_settings, profile_default
from sim.importers.products import PRODUCTS, name_suggests, product_pattern

MAX_COMMAND_LENGTH = 4000
_SEPARATOR = re.compile(r"&&?|\|\|?|;")
_QUEUE_OPTION = re.compile(r"(?<!\S)(?:-Q|-q|--queues?)[ =]*([\w,.-]+)")
_ROLE_VARIABLE = re.compile(r"(?:\w+_)?(?:ROLE|MODE|PROCESS_TYPE|SERVICE_TYPE|CONTAINER_TYPE)")
_CONCURRENCY_VARIABLE = re.compile(
    r"(?:\w+_)?(?:WORKERS?|QUEUE|JOBS?|BULL(?:MQ)?|CONSUMER)_CONCURRENCY|CONCURRENCY|WORKERS?_COUNT"
)


def runs_server(line: CommandLine) -> bool:
    """Return whether the command starts a known web or application server."""
    return any(product_pattern("commands", "servers").search(step.command) for step in _command_steps(line))


def infer_consumer(name: str, line: CommandLine) -> QueueConsumer | None:
    """Return how a container consumes a job queue, or None if neither its command nor its name suggests that it does.

    A command that starts several workers has the sum of their concurrency.
    """
    if runs_server(line):
        return None
    workers = [
        _known_worker(program, step)
        for step in _command_steps(line)
        for program in [known for known in PRODUCTS["workers"] if re.search(known["command"], step.command)][:1]
    ]
    if workers:
        return _combine_workers(workers)
    hints = [] if infer_background(name, line) else _role_hints(name, line)
    is_likely = any(name_suggests(text, "workers") for text in hints)
    if not is_likely and not any(name_suggests(text, "possible_workers") for text in hints):
        return None
    variables = filter(_CONCURRENCY_VARIABLE.fullmatch, line.variables)
    concurrency = line.integer_option("--concurrency") or line.integer_variable(*variables)
    basis = Basis.GUESSED if is_likely else Basis.ASSUMED
    return QueueConsumer(Fact("", "its name or command suggests a worker", basis), concurrency)


def infer_background(name: str, line: CommandLine) -> Background | None:
    """Return the kind of work that a container does outside of the request path, if its command or name tells."""
    if runs_server(line):
        return None
    if product_pattern("commands", "schedulers").search(line.command[:MAX_COMMAND_LENGTH]):
        return "scheduler"
    if any(product_pattern("commands", "one_off").search(step.command) for step in _command_steps(line)[-1:]):
        return "chore"
    hints = [text for text in _role_hints(name, line) if not re.search("worker|consumer", text, re.IGNORECASE)]
    if any(name_suggests(text, "schedulers") for text in hints):
        return "scheduler"
    return (
        "chore"
        if hints[:1] == [name]
        and any(
            name_suggests(text, "chores")
            for text in hints
            if text == name or text != "npm" or not re.search(r"\b(start|dev|serve|prod)", line.command)
        )
        else None
    )


def is_monitoring_command(name: str, line: CommandLine) -> bool:
    """Return whether a container runs only a metrics exporter or the dashboard of a job queue."""
    steps = _command_steps(line)
    if runs_server(line) or any(
        re.search(known["command"], line.command[:MAX_COMMAND_LENGTH]) for known in PRODUCTS["workers"]
    ):
        return False
    is_dashboard = any(product_pattern("commands", "dashboards").search(step.command) for step in steps)
    last_words = (re.split(r"[-_.]", text)[-1] for text in (name, *_program_words(line)))
    return is_dashboard or any(name_suggests(word, "exporters") for word in last_words)


def _command_steps(line: CommandLine) -> list[CommandLine]:
    """Split a shell command at `&&`, `&`, `;` and pipes, and drop the steps that only print or install."""
    steps = (text.strip(" \"'") for text in _SEPARATOR.split(line.command[:MAX_COMMAND_LENGTH]))
    is_noise = re.compile(r"(?:\S*sh -\w*c [\"']?\s*)?(?:echo|pip3? install|gem install)\b").match
    return [replace(line, command=text) for text in steps if text and not is_noise(text)]


def _program_words(line: CommandLine) -> list[str]:
    """Return the program, script and subcommand of the last step of a command, without options and addresses."""
    words = [word for step in _command_steps(line)[-1:] for word in step.command.split()]
    return [
        "/".join(word.split("/")[-2:])
        for before, word in zip(["", *words], words, strict=False)
        if not re.search(r"^-|=|://|:[0-9]", word) and (not before.startswith("--") or "=" in before or before == "--")
    ]


def _role_hints(name: str, line: CommandLine) -> list[str]:
    """Return the texts that may name a container's role: its name, its program, and variables such as `APP_ROLE`."""
    roles = [
        value
        for key, (value, _) in line.variables.items()
        if value in ("worker", "consumer", "scheduler", "cron") and _ROLE_VARIABLE.fullmatch(key)
    ]
    return [name, *_program_words(line), *roles]


def _known_worker(program: Mapping[str, Any], step: CommandLine) -> QueueConsumer:
    counts = [_worker_setting(program, key, step) for key in ("processes", "threads") if key in program]
    if "serial" in program and re.search(program["serial"], step.command):
        counts = [Fact(1, f"{step.where} this pool runs one job at a time")]
    return QueueConsumer(
        Fact(program["name"], f"{step.where} runs {program['name']}"),
        multiply_counts([count for count in counts if count]),
        queues=frozenset(queue for text in _QUEUE_OPTION.findall(step.command) for queue in text.split(",")),
        keeps_jobs_in=program.get("keeps_jobs_in", ""),
        profile=program.get("profile", ""),
        settings=consume_settings(program, step),
    )


def _worker_setting(program: Mapping[str, Any], key: str, step: CommandLine) -> Fact | None:
    """Return a number from the first of: an option, the worker's configuration file, a variable, the default."""
    setting = program[key]
    options = (step.integer_option(option) for option in setting.get("options", ()))
    in_file = _concurrency_in_file(step, setting["file"]) if "file" in setting else None
    if found := next(filter(None, options), None) or in_file or step.integer_variable(*setting.get("variables", ())):
        return found
    if older := _older_default(program, step):
        return older
    if setting["default"] == "cpus":
        cpus = PRODUCTS["assumed"]["cpus"]
        return Fact(cpus, f"{program['name']} starts a process for each CPU; {cpus} were assumed", Basis.ASSUMED)
    count = profile_default(program, setting["default"]) if isinstance(setting["default"], str) else setting["default"]
    return Fact(count, f"the default of {program['name']}", Basis.GUESSED) if count else None


def _older_default(program: Mapping[str, Any], step: CommandLine) -> Fact | None:
    """Return the default of the locked version of a gem, if that differs from today's."""
    text, where = step.settings_files.get("Gemfile.lock", ("", ""))
    if found := re.search(rf"(?m)^    {re.escape(program['name'].lower())} \(([0-9]{{1,3}})\.([0-9]{{1,3}})", text):
        for before, count in program.get("older_defaults", ()):
            if [int(found[1]), int(found[2])] < before:
                return Fact(count, f"{where} the default of {program['name']} {found[1]}.{found[2]}", Basis.GUESSED)
    return None


def _concurrency_in_file(step: CommandLine, name: str) -> Fact | None:
    """Read `concurrency` from a YAML file, also from ERB such as `<%= ENV.fetch("THREADS", 10) %>`.

    The section `production` overrides the top level, and the sections of other environments are skipped.
    """
    text, where = step.settings_files.get(name, ("", ""))
    production = re.search(r"^:?production:.*\n((?:[ \t].*\n?|\n)*)", text, re.MULTILINE)
    found = production and re.search(r"^[ \t]+:?concurrency:(.*)", production[1], re.MULTILINE)
    if not (found := found or re.search(r"^:?concurrency:(.*)", text, re.MULTILINE)):
        return None
    value = found[1].partition("#")[0]
    number = re.search(r"(?<!\w)[1-9][0-9]{0,4}\b", value)
    return step.integer_variable(*re.findall(r"[\"'](\w+)[\"']", value)) or (
        number and Fact(int(number[0]), f"{where} concurrency")
    )


def _combine_workers(workers: list[QueueConsumer]) -> QueueConsumer:
    counts = [worker.concurrency for worker in workers if worker.concurrency]
    if len(workers) == 1 or len(counts) < len(workers):
        return workers[0] if len(workers) == 1 else replace(workers[0], concurrency=None)
    why = f"{counts[0].why}: {' + '.join(str(count.value) for count in counts)} in {len(counts)} workers"
    total = Fact(sum(count.value for count in counts), why, min(count.basis for count in counts))
    return replace(workers[0], concurrency=total, queues=frozenset().union(*(worker.queues for worker in workers)))


def multiply_counts(counts: list[Fact]) -> Fact | None:
    """Return processes times threads, which is only as certain as the less certain of them."""
    product, why = math.prod(count.value for count in counts), " × ".join(count.why for count in counts)
    return Fact(product, why, min(count.basis for count in counts)) if counts else None
