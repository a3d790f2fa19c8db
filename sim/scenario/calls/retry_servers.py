"""Which server a retry goes to, and the retries that have no server left to try."""

from collections.abc import Iterator

from sim.model import CallPolicy, Model
from sim.model.policies.retry_servers import effective_retry_server
from sim.scenario.notes import Caveat
from sim.scenario.sections.document import ScenarioForm
from sim.scenario.yaml.tree import value_at


def retry_server(policy: CallPolicy) -> str:
    """Return a policy's `retry.server`, with `usual` replaced by its balancer's rule; empty without retries."""
    return effective_retry_server(policy.retry.server, policy.balance.policy) if policy.retry else ""


def retries_without_a_server(form: ScenarioForm, model: Model) -> Iterator[Caveat]:
    """Yield a warning for each number of attempts that is written for a lone server, which is tried only once."""
    lone = {service.name for service in model.services if len(service.all_instances) == 1}
    for call in form._layered_calls:
        is_written = any(value_at(layer.form.given, ("retry", "attempts")) for layer in call.layers)
        if is_written and call.callee[0] in lone and retry_server(call.policy) == "once":
            text = f"{call.caller[1]} never retries its calls to {call.callee[0]}"
            reason = "it tries each server only once, and there is only one"
            yield Caveat(
                f"{text}, because {reason}", "", "To repeat a call at that server, add server: any to the retry"
            )
