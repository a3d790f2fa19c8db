"""Ask the user about the parts of a call graph that the manifests leave open, instead of inventing them."""

from collections.abc import Iterator, Mapping

from sim.core.words import listed, truncate_names
from sim.importers.fitting.assumptions import Assumption
from sim.importers.fitting.from_metrics.graph import CallGraph
from sim.importers.fitting.writing.yaml_text import count_with_noun, without_comments
from sim.importers.known import Basis, ServiceLink, SystemPart


def entry_and_caller_questions(graph: CallGraph) -> Iterator[Assumption]:
    """Yield the questions about guessed entry points and about services that nothing reaches."""
    first = graph.entries[0]
    if guessed := [
        entry.name for entry in graph.entry_points if entry.is_guess and not graph.parts[entry.name].is_entry
    ]:
        assumed = (
            f"Nothing says that {listed(truncate_names(guessed, 4))} can be reached from outside; that is a guess."
        )
        yield Assumption(0.0, "Where do users enter?", assumed, f"to: {first}", ("traffic",), flag=f"--entry {first}")
    called = {link.callee for name in graph.order for link in graph.calls[name]}
    brokers = {queue.broker for queue in graph.queues}
    if idle := [
        name for name in graph.idle if name not in called and name not in graph.queue_of and name not in brokers
    ]:
        callers = (link.caller for link in graph.known.links if link.callee == idle[0] and link.caller in graph.parts)
        caller = next(callers, first)
        question = f"Who calls {listed(truncate_names(idle, 4))}?"
        assumed = f"No call was found in the files, so {'it gets' if len(idle) == 1 else 'they get'} no requests."
        step = f"steps: [{{call: {idle[0]}}}]"
        yield Assumption(0.0, question, assumed, step, ("services", caller), flag=f"--call {caller}={idle[0]}")
    for queue in [queue for queue in graph.queues if not queue.publishers and queue.broker not in graph.entries][:3]:
        question, step = (
            f"Who publishes the jobs of {queue.name}?",
            f"steps: [{{publish: {queue.broker}.{queue.name}}}]",
        )
        flag = f"--call {first}={queue.store}" if queue.store else ""
        yield Assumption(
            0.0, question, "No publisher is known, so it gets no jobs.", step, ("services", first), flag=flag
        )


def split_questions(graph: CallGraph, guessed_splits: Mapping[str, list[str]]) -> Iterator[Assumption]:
    """Yield one question about the services that forward their requests to several callees in unknown shares."""
    if not (names := [name for name in graph.order if name in guessed_splits]):
        return
    first, callees = names[0], guessed_splits[names[0]]
    named = listed(truncate_names(callees, 4))
    if set(callees) == graph.alternative_callees(first):
        question, assumed = f"How does {first} split its requests among {named}?", "Equal shares were assumed"
    else:
        question, assumed = f"What share of its requests does {first} send to {named}?", "That share was guessed"
    assumed += f", and likewise for {listed(truncate_names(names[1:], 3))}" if len(names) > 1 else ""
    other = min(graph.alternative_callees(first) - {callees[0]})
    options = f"{{weight: 9, steps: [{{call: {callees[0]}}}]}}, {{weight: 1, steps: [{{call: {other}}}]}}"
    example = f"steps: [{{choose: [{options}]}}]"
    yield Assumption(0.0, question, f"{assumed}; give traces or metrics.", example, ("services", first))


def _how_calls_are_made(graph: CallGraph, callers: list[SystemPart]) -> str:
    """Return a clause about the number and the order of the calls in the steps that were written for some services."""
    choosing, fitted, sequential = list[str](), list[str](), list[str]()
    for part in callers:
        steps = [step for handler in part.handlers.values() for step in without_comments(handler.steps)]
        blocks = {key for step in steps if _makes_call(step) for key in step}
        if "choose" in blocks and len(graph.alternative_callees(part.name)) > 1:
            choosing.append(part.name)
        else:
            (fitted if blocks & {"choose", "repeat", "parallel"} else sequential).append(part.name)
    if not choosing and not fitted:
        return "a request makes each once, sequentially"
    clauses = (
        ("a request to {} goes on to one backend", choosing),
        ("a request to {} makes its calls as the measurements suggest", fitted),
        ("a request to {} calls all its dependencies in turn", sequential),
    )
    return "; ".join(text.format(listed(truncate_names(names, 3), "or")) for text, names in clauses if names)


def _makes_call(step: object) -> bool:
    """Return whether a step, or anything inside it, calls or publishes."""
    if isinstance(step, dict):
        return "call" in step or "publish" in step or any(map(_makes_call, step.values()))
    return isinstance(step, list) and any(map(_makes_call, step))


def call_questions(graph: CallGraph, written: Mapping[str, SystemPart]) -> Iterator[Assumption]:
    """Yield the questions about guessed calls, possible calls, workers and schedulers.

    `written` has the services as the scenario describes them.
    """
    links = [link for name in graph.order for link in graph.calls[name]]
    if guessed := [link for link in links if link.basis < Basis.CONFIGURED]:
        callers = dict.fromkeys(link.caller for link in guessed if link.caller in written)
        how = _how_calls_are_made(graph, [written[name] for name in callers])
        assumed = f"The files suggest {count_with_noun(len(guessed), 'call')}; {how}."
        path = "services", guessed[0].caller
        yield Assumption(0.0, "Which services call which?", assumed, "steps: [{call: stock}]", path)
    idle, made = set(graph.idle), {(link.caller, link.callee) for link in links}
    called = {link.callee for link in links}
    possible = [
        (link.caller, link.callee)
        for link in graph.known.links
        if link.is_doubtful and link.caller in graph.parts and link.callee in graph.parts
        if (link.caller, link.callee) not in made and (link.callee not in idle or link.callee in called)
        if link.caller not in graph.queue_of or _is_other_database(graph, link)
    ]
    if possible:
        (caller, callee), names = possible[0], listed(truncate_names([" → ".join(pair) for pair in possible], 4))
        assumed = "None was assumed: a start order, a link for browsers or a shared variable does not prove a call."
        question, flag = f"Are there calls {names}?", f"--call {caller}={callee}"
        yield Assumption(0.0, question, assumed, f"steps: [{{call: {callee}}}]", ("services", caller), flag=flag)
    yield from _replica_questions(graph)
    yield from _worker_questions(graph)


def _replica_questions(graph: CallGraph) -> Iterator[Assumption]:
    """Ask about the first two backends of each proxy that run the same program."""
    for proxy in (name for name in graph.order if graph.parts[name].role == "proxy"):
        firsts = dict[str, str]()
        for name in (link.callee for link in graph.calls[proxy]):
            if (first := firsts.setdefault(graph.parts[name].program or name, name)) != name:
                question = f"Are {first} and {name} replicas of one service?"
                assumed = f"They were kept apart, so {proxy} does not fail over between them."
                yield Assumption(0.0, question, assumed, "steps: []", ("services", name), flag=f"--same {name}={first}")
                break


def _is_other_database(graph: CallGraph, link: ServiceLink) -> bool:
    """Return whether a consumer's link leads to a database that does not hold its queue."""
    return graph.parts[link.callee].role == "database" and link.callee != graph.queue_of[link.caller].store


def _worker_questions(graph: CallGraph) -> Iterator[Assumption]:
    for name, consumer in graph.consumers.items():
        jobs, threads = consumer.concurrency, graph.parts[name].keys.get("concurrency")
        if (jobs is None and not (threads and isinstance(threads.value, dict))) or (
            jobs and jobs.basis == Basis.ASSUMED
        ):
            assumed = f"{jobs.why}." if jobs else "No limit was assumed, so no backlog can build up."
            example = f"consume: {{{graph.queue_of[name].broker}.{graph.queue_of[name].name}: {{prefetch: 8}}}}"
            example = "concurrency: {threads: {workers: 8}}" if not graph.parts[name].server.is_event_loop else example
            yield Assumption(0.0, f"How many jobs does {name} run at once?", assumed, example, ("services", name))
    used = {queue.broker for queue in graph.queues}
    clients = {link.callee: link.caller for name in graph.order for link in graph.calls[name]}
    for name in [name for name in clients if graph.parts[name].role == "broker" and name not in used][:3]:
        assumed = "No consumer is known, so it is a plain service without queues."
        question, flag = f"Which services consume messages from {name}?", f"--worker {clients[name]}={name}"
        yield Assumption(0.0, question, assumed, f"consume: {{{name}.jobs: {{}}}}", ("services", name), flag=flag)
    schedulers = [part.name for part in graph.background if part.background == "scheduler"]
    if schedulers and graph.queues:
        queue, question = graph.queues[0], f"How many jobs does {listed(truncate_names(schedulers, 3))} publish?"
        source = f"{schedulers[0]}: {{to: {queue.broker}.{queue.name}, arrivals: constant(1/min)}}"
        yield Assumption(0.0, question, "Its schedule is not in the files, so none were assumed.", source, ("traffic",))
