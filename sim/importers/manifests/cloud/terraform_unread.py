"""Name the Terraform resources and attributes that may affect performance, but are not in the scenario."""

import re
from collections.abc import Container, Sequence

from sim.core.words import listed, truncate_names
from sim.importers.manifests.cloud.terraform_resources import Resource
from sim.importers.manifests.cloud.workloads import positive_integer

_PLUMBING = re.compile(
    r"^(?!aws_)|iam|vpc|subnet|security_group|route|_gateway|apigateway|eip|cloudwatch_log|kms|acm|ecr|s3_|_lb_|ecs_|lambda_|secret|ssm|rds_cluster_|service_discovery|key_pair|policy_|attachment"
    r"|appautoscaling_(target|policy)|redrive"
)
"""Resource types that are read as part of others, or that do not serve requests."""
_SIZES = re.compile(r"memory_size|\w*instance_(class|type)|node_type|(read|write)_capacity|replicas_per_node_group")
_SETTINGS = re.compile(
    r"multi_az_enabled|automatic_failover_enabled|num_node_groups|health_check|stickiness|slow_start"
)
_COUNTS = re.compile(
    r"desired_(count|capacity)|reserved_concurrent_executions|(idle_)?timeout|visibility_timeout_seconds|num_cache_\w+"
)
"""Attributes that are read if they are positive integers. -1 stands for no limit."""


def unread_notes(resources: Sequence[Resource], modelled: Container[Resource]) -> list[str]:
    """Return notes on the unread types of resources, and on the sizes and invalid counts of those in the scenario."""
    types = sorted({one.type for one in resources if one not in modelled and not _PLUMBING.search(one.type)})
    attributes = [(one, key, value) for one in resources if one in modelled for key, value in one.values.items()]
    sizes = sorted({key for _, key, value in attributes if value and _SIZES.fullmatch(key)})
    types += sorted({key for one in resources for key in filter(_SETTINGS.fullmatch, one.values) if one.values[key]})
    counts = [
        f"{key} of {resource.address}"
        for resource, key, value in attributes
        if _COUNTS.fullmatch(key) and value not in (None, -1) and not positive_integer(resource.values, key, "")
    ]
    notes = {
        "Not read": types,
        "These sizes do not set cores, memory or limits in the scenario": sizes,
        "These values are not positive integers, and were left out": counts,
    }
    return [f"{text}: {listed(truncate_names(names, 12))}." for text, names in notes.items() if names]
