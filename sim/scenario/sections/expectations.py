"""Parse `expect:`, a scenario's claims about its own results. `dsim check` evaluates them.

expect:
  - availability >= 99.5% and errors < 0.1%           # every variant, all traffic taken together
  - shoppers.eu.p99 < 300ms                           # the users of one region
  - worker.thumbnail.p99 < 10s                        # one flow
  - {variant: two_zones, that: shoppers.p99 < 50% of one_zone, after: 70s}
"""

__lazy_modules__ = ["sim.systems.workloads.clients"]

import re
from collections.abc import Collection, Iterable, Iterator, Mapping
from dataclasses import dataclass, replace
from difflib import get_close_matches
from typing import Annotated, Any, cast

from sim.core.distributions import Parameter
from sim.core.names import FlowName, RegionalUsers
from sim.core.units import format_duration
from sim.core.words import listed
from sim.engine.measures import CLAIMED, MEASURES, Measure
from sim.engine.measures.families import LEVEL
from sim.engine.measures.measure import YIELDING, FlowKind
from sim.engine.measures.names import claim_name, claim_names, exists_by_period, find_measure, is_claim_name
from sim.engine.measures.selected import SelectedMeasure
from sim.engine.measures.workloads import guarantees
from sim.engine.observed.workloads import LIVE
from sim.model import Model, RunPlan
from sim.model.forms import Form, MistakeError, MistakesError, inside, show, unknown
from sim.model.forms.base import resolve_name, validate_form
from sim.model.forms.fields import (
    Duration,
    DurationOrZero,
    Identifier,
    Text,
    custom_parser_metadata,
    declare_optional,
    require,
)
from sim.model.forms.number_schemas import pattern_schema, quantity_pattern
from sim.model.forms.parameters import IDENTIFIER, read_value
from sim.model.forms.schemas import schema_reference, shared_schema
from sim.model.forms.spellings import canonical_spelling, record_spelling
from sim.model.reporting.claims import Claim, Expectation, Op
from sim.scenario.yaml.reader import Problem
from sim.scenario.yaml.tree import YamlList, YamlMapping, locate_mark
from sim.systems.workloads.clients import with_liveness_checks

_AND = re.compile(r"\s+and(?:\s+|$)")
_SHAPE = re.compile(
    r"\s*(?:((?:[^\s<>=]+\s*→\s*)?[^\s<>=]*)\.(?!\d))?([^\s.<>=]+(?:\.\d[^\s.<>=]*)?)"
    r"\s*(<=|>=|<|>)\s*([^\s<>=].*?)\s*",
    re.DOTALL,
)
_OF_ANY_SUBJECT = re.compile(r"\s*(?:([^<>=]*[^\s<>=])\.)?(\w+)\s*(<=|>=|<|>)\s*([^\s<>=].*?)\s*", re.DOTALL)
"""The shape of a claim with a `SelectedMeasure`, whose subject may have spaces, as in `CPU of db.saturated < 1s`."""
_SHARE_OF = re.compile(r"(.*\S)\s+of\s+(\S+)", re.DOTALL)
CLOSE_SPELLING = 0.8
"""A rarer measure is suggested only for such a similar name, so that `latency` does not lead to `late`."""
DUPLICATES = "duplicates"
_EXAMPLE = "shoppers.p99 < 400ms"

_FACTOR = Parameter("percentage", above=0.0)


@dataclass(frozen=True, slots=True)
class ClaimContext:
    """The traffic sources and run settings that a variant's `expect` claims may refer to. Each is None if that part of
    the file could not be read."""

    sources: Collection[str] | None
    run: RunPlan | None
    consumers: Collection[str] | None = None
    flows: Collection[FlowName] | None = None
    regional: Collection[RegionalUsers] = ()
    """The users of each traffic class in each of its regions, as `feed.eu`."""


def subject_error(
    metric: str,
    name: str | None,
    sources: Collection[str] | None,
    consumers: Collection[str] | None,
    flows: Collection[FlowName] | None = (),
    regional: Collection[RegionalUsers] = (),
) -> str:
    """Return the error for `name.metric` if there is no such traffic class, region, consumer or flow, or else ""."""
    if isinstance(CLAIMED[metric], SelectedMeasure):
        return ""  # only the runs show which calls and resources there are
    if name and FlowName.is_reference(name):
        if flows is None:
            return ""
        is_flow = any(flow.is_meant_by(name) for flow in flows)
        if not is_flow and RegionalUsers.parse(name).source in (sources or ()) and regional:
            return _region_error(metric, name, regional)
        return _flow_error(name, flows)
    if CLAIMED[metric]._of_consumers:
        advice = f"{metric} is measured for each service with `consume`"
        return (
            ""
            if name is None or consumers is None or name in consumers
            else unknown("consumer", name, consumers, advice)
        )
    if name is None or sources is None or name in sources:
        return ""
    if in_region := [users for users in regional if users.region == name]:
        return f"got {name}, which is a region; must follow a traffic class; write e.g. {in_region[0]}.{metric}"
    return unknown("source", name, sources) + (
        f"; for a consumer, write e.g. {name}.delivery_p99" if name in (consumers or ()) else ""
    )


def _exists_for(metric: str, *kinds: FlowKind) -> bool:
    """Return whether a claim about any of these kinds of flows can have a metric."""
    measure = CLAIMED[metric]
    return not measure.of_all_work and any(exists_by_period(measure, kind) for kind in kinds)


def _region_error(metric: str, reference: str, regional: Collection[RegionalUsers]) -> str:
    """Return the error for a claim about `CLASS.REGION`, or an empty string."""
    source, region = RegionalUsers.parse(reference)
    if (source, region) not in regional:
        known = [users.region for users in regional if users.source == source]
        advice = "" if known else f"write e.g. from: {{region: {region}}} in it"
        return unknown(f"region of {source}", region, known, advice)
    if _exists_for(metric, "class in a region"):
        return ""
    return f"got {metric} for a region, which does not have that measure; write e.g. {reference}.p99"


def _flow_error(reference: str, flows: Collection[FlowName]) -> str:
    """Return the error for a reference that fits no flow, or several."""
    fitting = [str(flow) for flow in flows if flow.is_meant_by(reference)]
    if len(fitting) > 1:
        return f"got {reference}, which fits several flows; must be {listed(fitting, 'or')}"
    if not flows:
        return f"got the flow {reference}, but only `expect:` and capacity searches can name one; name a traffic class"
    return "" if fitting else unknown("flow", reference, list(map(str, flows)))


def _read_claim_text(value: Any) -> str:
    """Read a claim or a list of claims, which are joined with `and`."""
    texts = value if isinstance(value, list) and value else [value]
    return " and ".join(read_value(Parameter("text"), text) for text in texts)


class ExpectForm(Form):
    shape = "a claim such as availability >= 99.5%, or a mapping such as {variant: two_zones, that: p99 < 400ms}"
    alone = "that"
    shorthand = shared_schema("Claim", lambda: claim_schema())
    later = frozenset({"over", "during"})

    variant: Identifier | None = declare_optional("the variant that it is about", "two_zones", left_out="all")
    that: Annotated[str, *custom_parser_metadata(_read_claim_text, schema_reference("Claim"))] = require(
        "the claim", "availability >= 99.5%"
    )
    after: DurationOrZero | None = declare_optional(
        "only requests that begin after this time count", "70s", left_out="the whole measured time"
    )
    before: Duration | None = declare_optional(
        "only requests that begin before this time count", "90s", left_out="the whole measured time"
    )
    title: Text = declare_optional("what the claim means, in your words", "A second zone halves the latency", "")


def claim_schema() -> dict[str, Any]:
    """Return the JSON schema of an expectation: one claim, or several joined by `and`."""
    claimed = {_metric_pattern(name): measure for name, measure in sorted(claim_names().items())}
    claimed[r"within_[^\s<>=]+"] = CLAIMED["availability"]
    claimed[rf"(?:(?:done_)?{LEVEL}(?:_ok)?|(?:latency|done)_{LEVEL}(?:_ok)?_s)"] = CLAIMED["p99"]
    quantities = [rf"{name}\s*[<>]=?\s*{quantity_pattern(measure.limit)}" for name, measure in claimed.items()]
    share = rf"(?:{'|'.join(claimed)})\s*[<>]=?\s*{quantity_pattern(_FACTOR)}\s+of\s+{IDENTIFIER.pattern}"
    one = rf"(?:(?:[^\s<>=]+\s*(?:→|->)\s*)?[^\s<>=]+\.)?(?:{'|'.join([*quantities, share])})"
    selected = "|".join(name for name, measure in sorted(YIELDING.items()) if isinstance(measure, SelectedMeasure))
    one = rf"{one}|(?:[^<>=]|->)+\.(?:{selected})\s*[<>]=?\s*[^<>=]+?"
    need_subjects = "|".join(sorted(name for name in claim_names() if _needs_subject(CLAIMED[name])))
    one = rf"(?!(?:{need_subjects})\s*[<>])(?:{one})"
    one = rf"(?:{one}|{IDENTIFIER.pattern})"  # a plugin's workload can define any guarantee
    return pattern_schema(rf"(?:{one}(?:\s+and\s+(?=\S)|(?=\s*$)))+", f"a claim such as {_EXAMPLE}")


def _needs_subject(measure: Measure) -> bool:
    """Return whether only jobs or parts of the system have a measure, and not the traffic."""
    if isinstance(measure, SelectedMeasure):
        return bool(measure.example)
    return measure.table == "selections" and not exists_by_period(measure, "class")


def _metric_pattern(metric: str) -> str:
    """Return the regular expression for the names of a metric: that in claims, that of its column, and `p99.9`."""
    columns = (name for name in MEASURES if "." not in name)  # the others are internal
    names = {metric, *(name for name in (*columns, "p99.9") if claim_name(name) == metric)}
    return f"(?:{'|'.join(map(re.escape, sorted(names)))})" if len(names) > 1 else metric


def parse_claims(text: str) -> tuple[Claim, ...]:
    """Parse `[source.]metric < quantity and …`, where a quantity may be `50% of VARIANT`. Raises: MistakeError."""
    parts = _AND.split(text.strip())
    claims = tuple(map(_parse_claim, parts))
    record_spelling(text, " and ".join(map(canonical_spelling, parts)))
    return claims


def read_expectations(
    tree: YamlMapping, name: str, variants: Mapping[str, ClaimContext], *, explored: bool
) -> tuple[tuple[Expectation, ...], list[Problem]]:
    """Parse the claims of the scenario file `name`, and validate them against each variant.

    With `explored` (the user gave overrides, such as a shorter run), claims about times outside the run are dropped.
    """
    found: list[Expectation] = []
    problems: list[Problem] = []
    if "expect" not in tree:
        return (), []
    given = tree["expect"]
    if not isinstance(given, YamlList) or not given:
        text = f"got {show(given)}; must be a list of claims; write e.g. expect: [availability >= 99.5%]"
        return (), [(tree.marks["expect"], text)]
    for item, mark in zip(given, given.marks, strict=True):
        try:
            expectation = _parse_expectation(item, variants, explored)
            found += [expectation] if expectation else []
        except MistakesError as error:
            problems += [
                (locate_mark(item, m.location) if isinstance(item, YamlMapping) else mark, m.text) for m in error.found
            ]
    return tuple(found), problems


def with_claims(model: Model, expectations: Iterable[Expectation]) -> Model:
    """Return the model, with its claims, and set to measure the time ranges and the liveness that they refer to."""
    claims = [c for e in expectations for c in e.claims if model.variant in (e.variant or model.variant, c.of)]
    if any(claim.metric == guarantees()[LIVE].claim for claim in claims):
        model = with_liveness_checks(model)
    spans = dict.fromkeys(span for claim in claims if (span := model.run.span(claim.after_s, claim.before_s)))
    return replace(model, run=replace(model.run, spans=tuple(spans)), _claims=tuple(claims)) if claims else model


def _parse_claim(text: str) -> Claim:
    if measure := guarantees().get(text):
        return Claim(text, measure.claim, "<=", 0)
    standard = re.sub(r"\b([pP]99)\.9\b", r"\g<1>9", text).replace("≥", ">=").replace("≤", "<=").replace("->", "→")
    match = _OF_ANY_SUBJECT.fullmatch(standard)
    if not (match and isinstance(find_measure(match[2]), SelectedMeasure)):
        match = _SHAPE.fullmatch(standard)
    if match is None:
        allowed = "must be a metric, then <, <=, > or >=, then a quantity"
        if text.isidentifier() and resolve_name(text, CLAIMED) not in CLAIMED:
            allowed += f", or a workload's guarantee ({', '.join(guarantees())})"
        raise MistakeError(f"got {show(text)}; {allowed}; write e.g. {_EXAMPLE}")
    source, metric, op, quantity = match.groups()
    metric = claim_name(metric)
    metric = metric if is_claim_name(metric) else resolve_name(metric, claim_names())
    if not is_claim_name(metric):
        swapped = f"write {metric}.{source}" if source in CLAIMED else f"write e.g. {_EXAMPLE}"
        known = claim_names() if get_close_matches(metric, YIELDING, cutoff=CLOSE_SPELLING) else CLAIMED
        raise MistakeError(unknown("metric", metric, known, swapped))
    if metric == DUPLICATES and FlowName.is_reference(source or ""):  # elsewhere, those are the duplicated effects
        metric = YIELDING[metric].name
    _check_kind_of_subject(metric, source, f"{op} {quantity}")
    share_of = _SHARE_OF.fullmatch(quantity)
    limit, reference = (share_of[1], share_of[2]) if share_of else (quantity, None)
    number = read_value(_FACTOR if reference else CLAIMED[metric].limit, limit)
    record_spelling(
        text,
        f"{f'{source}.' if source else ''}{metric} {op} {canonical_spelling(limit)}"
        f"{f' of {reference}' if reference else ''}",
    )
    return Claim(text, metric, cast(Op, op), number, reference, source)


def _check_kind_of_subject(metric: str, source: str | None, condition: str) -> None:
    """Raises: MistakeError if no subject with such a name can have the metric."""
    measure = CLAIMED[metric]
    if isinstance(measure, SelectedMeasure):
        if measure.example and not source:
            raise MistakeError(f"got {metric} without a subject; write e.g. {measure.example}.{metric} {condition}")
    elif source and FlowName.is_reference(source):
        if not _exists_for(metric, "endpoint", "job"):
            advice = f"write e.g. {source}.p99, or {metric} without a subject"
            raise MistakeError(f"got {metric} for the flow {source}, but flows do not have it; {advice}")
    elif _needs_subject(measure):
        raise MistakeError(f"got {metric}, which claims have only for flows of jobs; write e.g. worker.mail.{metric}")
    elif source is not None and measure.shared and not measure._of_consumers:
        raise MistakeError(f"got {source}.{metric}, but {measure.shared}; write {metric} {condition}")


def _parse_expectation(item: Any, variants: Mapping[str, ClaimContext], explored: bool) -> Expectation | None:
    form = validate_form(ExpectForm, item)
    if form.variant is not None and form.variant not in variants:
        with inside("variant"):
            raise MistakeError(unknown("variant", form.variant, variants))
    with inside("that"):
        given: dict[str, Any] = {"after_s": form.after, "before_s": form.before, "title": form.title}
        claims = [replace(claim, **given) for claim in parse_claims(form.that)]
        for claim in claims:
            _check_names(claim, form.variant, variants)
            users = RegionalUsers.parse(claim.source or "")
            is_regional = any(known.flows is None or users in known.regional for known in variants.values())
            is_flow = FlowName.is_reference(claim.source or "") and not is_regional
            if (CLAIMED[claim.metric].whole_run_only or is_flow) and (form.after, form.before) != (None, None):
                subject = claim.source if is_flow else claim.metric
                raise MistakeError(f"got {subject}, which is measured only over the whole run; remove after and before")
    for key, text in _time_range_errors(form, variants):
        if explored:
            return None
        with inside(key):
            raise MistakeError(text)
    return Expectation(tuple(claims), form.variant)


def _check_names(claim: Claim, variant: str | None, variants: Mapping[str, ClaimContext]) -> None:
    if claim.of is not None and claim.of not in variants:
        raise MistakeError(unknown("variant", claim.of, variants))
    if claim.of is not None and {claim.of} == ({variant} if variant else set(variants)):
        raise MistakeError(f"got {claim.of}, compared with itself; must be another variant")
    for name in () if claim.source is None else [variant, claim.of] if variant else variants:
        known = variants[name] if name else None
        if known and (
            error := subject_error(
                claim.metric, claim.source, known.sources, known.consumers, known.flows, known.regional
            )
        ):
            note = f" (in variant {name})" if len(variants) > 1 else ""
            raise MistakeError(error + note)


def _time_range_errors(form: ExpectForm, variants: Mapping[str, ClaimContext]) -> Iterator[tuple[str, str]]:
    """Yield the key and the error message for the first claim time that lies outside a variant's run."""
    given = "before" if form.after is None else "after"
    for run in [variants[name].run for name in ([form.variant] if form.variant else variants)]:
        span = run.span(form.after, form.before) if run else None
        if run is None or span is None:
            continue
        start, end, length = (format_duration(time_s) for time_s in (*span, run.duration_s))
        if run.warmup_auto:
            yield given, "got a time, but run.warmup: auto assumes a single steady state; write e.g. warmup: 10s"
        elif span[1] > run.duration_s:
            yield "before", f"got {end}, but the run ends at {length}; must not be later"
        elif span[0] >= span[1] and given == "after":
            yield given, f"got {start}, but this part of the run ends at {end}; must be earlier"
        elif span[0] >= span[1]:
            yield given, f"got {end}, but the warm-up lasts until {start}; must be later"
        else:
            continue
        return
