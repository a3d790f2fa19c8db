"""The members that only dsim itself uses, which the Python reference leaves out.

A member that is not named here is listed. To hide a member from tab completion too, name it in its class's `_internal`
instead.
"""

from functools import cache
from pkgutil import resolve_name

UNLISTED = {
    # Results
    "sim.engine.behaviours.Request": """
        crash_count has_key held hold is_run_over run_body run_operation set_token step_uniform
        task_row token""",
    "sim.engine.cluster.Cluster": """
        boot_s cache_locks component crash_and_restart cut_sessions daemon end_pauses hold_requests hosts in_use
        is_hidden issue leave_out mutexes observe pods published quiescence route signal_instance start_components
        stops terminate_instance views_of violations""",
    "sim.engine.observed.run.LatencyStats": "bin_counts bins histogram",
    "sim.engine.observed.run.Run": """
        all_work blame control_events failure_origins fault_free gauge_of highest_weight journal sample scope_of
        series stopped_at_s traced unrecorded windows without_faults""",
    "sim.engine.observed.run.Scope": "call causes connections intended_request_count work",
    "sim.engine.observed.traces.Traced": """
        call_columns endpoints fewer halved_s notes request_columns root_calls slo_s span_columns tracing""",
    "sim.experiment.states.States": "model seen",
    "sim.experiment.sweeps.sweep.Sweep": "extras objectives",
    "sim.importers.verification.result.Verification": "table",
    "sim.importers.fitting.fit.Fit": "agreements services",
    "sim.scenario.analysis.explanation.Explanation": """
        chaos_seed convergence_s directories drawn even_factor idle is_least is_steered most_factor outlook routed""",
    "sim.search.capacity.least.MinimumSearchResult": "depends_on extrapolation last_insufficient_value stopped_after",
    "sim.search.challenges.challenge.Challenge": "definition",
    "sim.search.challenges.class_results.ClassResults": "grade_rows",
    "sim.search.challenges.grading.Grade": "test_rows",
    "sim.search.decisions.advice.Advice": "changes_text cost_of cost_unit design_rows variables",
    "sim.search.decisions.breaking_points.BreakingPoints": """
        finding_rows scenario_text screened screening_rows smallest_lead system timeline""",
    "sim.search.decisions.ranking.Ranking": "change_text effect_rows measure numbers screening",
    "sim.search.linting.lint.Lint": "budget budget_s max_runs options system work",
    "sim.ui.page.content.structure.SystemLayout": "service_grouping",
    # Plugins
    "sim.accounting.account.Account": """
        call_count call_scopes change_store culprit during_harm edges_by_callee exposure form harm_by_window
        has_harmful_fault mean_saturation node_groups outline share_after_faults significance families
        holdings traced tree uses utilization""",
    "sim.accounting.resource.Resource": "contributes costs_availability event narrowed needs_trigger settings",
    "sim.core.parameters.Parameter": "attribute check describe_allowed_values is_list is_within_limits item_kind",
    "sim.core.parameters.Settings": "adopt made parameters required",
    "sim.engine.daemons.Daemon": """
        broken_after_s exchange handle_process_death is_of_pod issue poll repeat_after stream_to""",
    "sim.engine.measures.measure.Measure": """
        exact excess heading infinite is_cost is_rest limit looks_at margin meaning
        missing_value_sentence only_if_claimed phrase place primary sentence shown_if_variants_differ table text
        unit_of""",
    "sim.kernel.rpc.hooked.HookPlugin": "client_fields client_type found hooks image noun request server_type",
    "sim.model.balancing.policy.Policy": """
        by_connection draws_full fill goes_by_key needs_reports on_idle on_report on_response on_send on_view_change
        pick probe repeats retries_at""",
    "sim.model.faults.Fault": "cause has_target stream takes_down",
    "sim.model.filters.filter.Filter": """
        adapted admit admit_to bound candidates excludes idles may_copy next_attempt on_response on_send ties""",
    "sim.model.limits.limit.Limit": """
        bounded delay needs_queue next on_arrival on_done on_start orders rank retry_after""",
    "sim.model.machines.Threads": "contradictions some_of versions",
    "sim.model.steps.hooked.Hooked": """
        add_demand calls_made can_fail certain_calls failure_rate has_unmeasured_limit loops may_cancel nested_steps
        shares_draw starts_tasks uncontended_time""",
    "sim.model.steps.hooked.HookedStep": "enter",
    "sim.systems.base.System": """
        adapt_to_caches adapt_to_calls has_role is_disturbance keeps_alive names of_discovery parties probe_name
        probed_as probes_from serving shortest_lease_s use""",
    "sim.systems.failures.targets.NodesForm": """
        alone also at common_cause drawn example expand fault for_ given idle kind known_as later made model_config
        mtbf mttr names needs outages place_of problems rules schema_part shape shorthand some_of strikes
        target_kinds targets unfelt when whom""",
    "sim.systems.stores.redis.data.client.Redis": "connection_pool get_encoder",
    "sim.systems.stores.store.Store": """
        cpu_counters deployed example exporter_port images is_single_threaded partitioned_operations queue_tag tools
        traced_as unanalysed_limits usual_call workloads""",
}
"""The names by class. They are also left out of its subclasses. A class's docstring describes its compiled hooks."""


def unlisted_members(cls: type) -> frozenset[str]:
    """Return the names without an underscore that the reference leaves out of a class."""
    hidden_from_completion: frozenset[str] = getattr(cls, "_internal", frozenset())
    return hidden_from_completion.union(*(unlisted_by_class().get(base, ()) for base in cls.__mro__))


@cache
def unlisted_by_class() -> dict[type, list[str]]:
    return {resolve_name(path): names.split() for path, names in UNLISTED.items()}
