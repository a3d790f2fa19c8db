"""Read the AWS services in the output of `terraform show -json`, for a state or a plan.

Only names, sizes and references are taken: a state holds secrets.
"""

import json
import re
from collections import defaultdict
from collections.abc import Sequence
from dataclasses import replace
from pathlib import Path

from sim.core.errors import DsimError
from sim.core.words import listed
from sim.importers.command_lines import Variable
from sim.importers.known import Basis, Fact, QueueConsumer, SystemFacts, SystemPart
from sim.importers.manifests.calls.store_addresses import guess_store_product
from sim.importers.manifests.cloud.ecs import add_task, parse_definitions
from sim.importers.manifests.cloud.ecs_scaling import add_autoscaler
from sim.importers.manifests.cloud.terraform_resources import QUEUE, Resource, ResourceIndex
from sim.importers.manifests.cloud.terraform_unread import unread_notes
from sim.importers.manifests.cloud.workloads import Workloads, positive_integer
from sim.importers.manifests.roles.containers import Container
from sim.importers.manifests.syntax.documents import ManifestMap, file_label, read_manifest_text
from sim.importers.products import PRODUCTS

ACCOUNT_CONCURRENCY = 1000
"""The assumed concurrency limit of an account, which its functions share."""
_BALANCERS = ("aws_lb", "aws_elb", "aws_apigatewayv2_api", "aws_api_gateway_rest_api")
_NAME_KEYS = ("function_name", "identifier", "cluster_identifier", "replication_group_id", "cluster_id", "name")


def is_terraform(head: str) -> bool:
    return head.lstrip().startswith("{") and bool(
        re.search(r'"(terraform_version|planned_values|root_module)"\s*:', head)
    )


def read_terraform(files: Sequence[Path]) -> SystemFacts:
    """Return the services and stores of plans or states. Raises: DsimError."""
    workloads, earlier = Workloads(), set[str]()
    for file in files:
        text = read_manifest_text(file)
        try:
            index = ResourceIndex(json.JSONDecoder().raw_decode(text.lstrip())[0])
            addresses = {resource.address for resource in index.resources}
            if len(addresses & earlier) > len(addresses) / 2:
                workloads.known.notes.append(
                    f"Left out: {file_label(file)}, which repeats the resources of another file."
                )
            else:
                _AwsReader(index, workloads).read()
            earlier |= addresses
        except json.JSONDecodeError as error:
            raise DsimError(
                f"{file}:{error.lineno}: is not valid JSON; give all output of `terraform show -json`"
            ) from None
        except LookupError, TypeError, AttributeError, RecursionError:
            raise DsimError(f"{file}: has a malformed resource; give the output of `terraform show -json`") from None
    if not (count := len(workloads.known.parts)):
        raise DsimError(
            f"{files[0]}: has no Terraform resource that dsim reads; must have ECS services, Lambda functions, RDS, "
            "ElastiCache, DynamoDB, queues or load balancers of AWS"
        )
    return workloads.finish(f"{count} Terraform resource{'' if count == 1 else 's'}")


def _name(resource: Resource) -> str:
    fallback = (
        resource.module[-1] if resource.module and resource.label in ("this", "main", "default") else resource.label
    )
    return str(next(filter(None, map(resource.values.get, _NAME_KEYS)), fallback))


def _count(resource: Resource, *keys: str) -> Fact | None:
    return next(filter(None, (positive_integer(resource.values, key, resource.address) for key in keys)), None)


class _AwsReader:
    def __init__(self, index: ResourceIndex, workloads: Workloads) -> None:
        self.index, self.workloads = index, workloads
        self.parts: dict[Resource, SystemPart] = {}
        self.tasks: dict[Resource, list[SystemPart]] = {}
        self.targets = defaultdict[Resource, list[SystemPart]](list)
        """The parts behind each target group, classic load balancer and topic."""
        self.dependencies: list[tuple[SystemPart, Resource, str]] = []
        """Each application with the resource and the attribute that hold its environment."""

    def read(self) -> None:
        self._add_databases()
        self._add_caches_and_queues()
        self._add_ecs_services()
        self._add_autoscalers()
        for function in self.index.of_type("aws_lambda_function"):
            self._add_function(function)
        self._add_triggers()
        self._add_attachments()
        for balancer in self.index.of_type(*_BALANCERS):
            self._add_balancer(balancer)
        for part, resource, attribute in self.dependencies:
            self._add_calls(part, resource, attribute)
        self._mark_outside_queues()
        self.workloads.known.notes += unread_notes(self.index.resources, self.parts)

    def _mark_outside_queues(self) -> None:
        """Mark the queues that a function consumes and no known service feeds: their jobs come from outside."""
        parts = self.workloads.known.parts
        for worker in parts.values():
            if worker.consumer and (queue := parts.get(worker.consumer.broker)):
                queue.has_outside_jobs = not any(
                    link.callee == queue.name and link.caller != worker.name for link in self.workloads.known.links
                )

    def _parts_of(self, resource: Resource, *attributes: str, kind: str = "") -> list[SystemPart]:
        """Return the parts to which attributes refer, also through an alias of a function."""
        found = self.index.referenced(resource, *attributes)
        found += [
            function
            for alias in found
            if alias.type == "aws_lambda_alias"
            for function in self.index.referenced(alias, "function_name")
        ]
        return [self.parts[other] for other in found if other in self.parts and other.type.endswith(kind)]

    def _referring(self, target: Resource, kind: str, attribute: str) -> list[Resource]:
        return [other for other in self.index.of_type(kind) if target in self.index.referenced(other, attribute)]

    def _add_store(self, resource: Resource, product: str, instances: Fact | None = None) -> SystemPart:
        part = self.parts[resource] = self.workloads.add_store(_name(resource), product, resource.address, instances)
        part.also += re.findall(r"[\w.-]{1,200}\.(?:rds|cache)\.amazonaws\.com", json.dumps(resource.values))
        return part

    def _add_databases(self) -> None:
        for database in self.index.of_type("aws_db_instance", "aws_rds_cluster"):
            if self.index.referenced(database, "replicate_source_db", kind="db_instance"):
                continue
            others = self._referring(database, "aws_db_instance", "replicate_source_db")
            others += self._referring(database, "aws_rds_cluster_instance", "cluster_identifier")
            engine = str(database.values.get("engine") or "database")
            product = guess_store_product(engine, []) or engine
            standbys = (
                2 if database.values.get("db_cluster_instance_class") else int(bool(database.values.get("multi_az")))
            )
            count = len(others) + (database.type == "aws_db_instance" or standbys > 0) + standbys
            servers = Fact(count, f"{database.address}, with its standbys and replicas") if count else None
            part = self._add_store(database, product, servers)
            self._describe_replication(part, standbys)
            self.parts |= dict.fromkeys(others, part)
        for table in self.index.of_type("aws_dynamodb_table"):
            self._add_store(table, "dynamodb")

    def _describe_replication(self, part: SystemPart, standbys: int) -> None:
        """Only the primary serves a database's endpoint, and commits wait for a standby. Source: AWS Database Blog,
        "Amazon RDS Multi-AZ with two readable standbys: Under the hood"."""
        if part.store and standbys:
            next(iter(part.store.value.values()))["synchronous"] = "on"
            part.caveats.append("a Multi-AZ standby is a synchronous replica, but the failover time is not that of RDS")
        elif not part.store and part.instance_count > 1:
            part.keys["instances"] = Fact(1, f"{part.origin}: only its primary", Basis.ASSUMED)
            part.caveats.append("its Multi-AZ standbys and read replicas get no calls, and failover is not modelled")

    def _add_caches_and_queues(self) -> None:
        for cache in self.index.of_type(
            "aws_elasticache_cluster", "aws_elasticache_replication_group", "aws_elasticache_serverless_cache"
        ):
            count = _count(cache, "num_cache_nodes", "num_cache_clusters", "number_cache_clusters")
            part = self._add_store(cache, cache.values.get("engine") or PRODUCTS["aws"]["cache_engine"], count)
            if part.store and count and count.value > 1:  # The scenario has one server, which is not the real size.
                part.store = replace(part.store, basis=Basis.ASSUMED)
        owners = self.index.of_type(QUEUE, f"{QUEUE}_redrive_policy", "aws_lambda_function")
        dead_letters = {
            queue for owner in owners for queue in self.index.referenced(owner, "redrive_policy", "dead_letter_config")
        }
        for queue in self.index.of_type(QUEUE):
            part = self._add_store(queue, PRODUCTS["aws"]["queue_image"])
            if queue in dead_letters:
                part.role = "tool"
            else:
                self._add_queue_settings(queue, part)

    def _add_queue_settings(self, queue: Resource, part: SystemPart) -> None:
        """Read the visibility timeout and the redrive policy. Source: `CreateQueue` in botocore 1.45."""
        if timeout := _count(queue, "visibility_timeout_seconds"):
            part.queue_settings["visibility_timeout"] = f"{timeout.value}s"
        unread = [key for key in ("delay_seconds", "fifo_queue") if queue.values.get(key)]
        for owner in (queue, *self._referring(queue, f"{QUEUE}_redrive_policy", "queue_url")):
            if count := re.search(
                r'maxReceiveCount"\s*:\s*"?([1-9][0-9]{0,3})\b', str(owner.values.get("redrive_policy"))
            ):
                part.queue_settings |= {"max_receives": int(count[1]), "dead_letters": f"{part.name}-dead"}
            elif self.index.referenced(owner, "redrive_policy"):  # A plan does not have its text yet.
                unread.append("redrive_policy")
        if unread:
            self.workloads.known.notes.append(f"Not read: {listed(unread)} of {part.name}.")

    def _add_autoscalers(self) -> None:
        for target in self.index.of_type("aws_appautoscaling_target"):
            identifier = str(target.values.get("resource_id") or target.address)
            services = self.index.referenced(target, "resource_id", kind="ecs_service") or [
                service
                for service in self.index.of_type("aws_ecs_service")
                if identifier.startswith("service/") and identifier.endswith(f"/{_name(service)}")
            ]
            policies = [
                policy.values
                for policy in self.index.of_type("aws_appautoscaling_policy")
                if policy.values.get("resource_id") == identifier
                or target in self.index.referenced(policy, "resource_id")
            ]
            if len(services) == 1 and services[0] in self.tasks:
                self.workloads.known.notes += add_autoscaler(
                    self.tasks[services[0]], target.values, policies, target.address
                )
            else:
                self.workloads.known.notes.append(f"Not read: {target.address}.")

    def _add_ecs_services(self) -> None:
        services = self.index.of_type("aws_ecs_service")
        for service in services or self.index.of_type("aws_ecs_task_definition"):
            definition = next(iter(self.index.referenced(service, "task_definition", kind="task_definition")), service)
            parts = add_task(self.workloads, self._task(service, definition), _count(service, "desired_count"))
            self.tasks[service] = list(parts.values())
            self.dependencies += [
                (part, definition, "container_definitions") for part in parts.values() if part.role == "service"
            ]
            named = [
                parts[block["container_name"]]
                for block in service.blocks("load_balancer")
                if block.get("container_name") in parts
            ]
            for front in named or list(parts.values())[:1]:
                self._expose_service(service, front)

    def _task(self, service: Resource, definition: Resource) -> ManifestMap:
        text = definition.values.get("container_definitions")
        if not text:
            self.workloads.known.notes.append(
                f"The containers of {service.address} are not known yet; the state has them after `terraform apply`."
            )
        task = parse_definitions(text or json.dumps([{"name": _name(service)}]), definition.address)[0]
        task.update({key: str(definition.values.get(key) or "") for key in ("cpu", "memory")}, family=_name(service))
        return task

    def _expose_service(self, service: Resource, front: SystemPart) -> None:
        """Register the container that gets a service's requests under its host names and target groups."""
        self.parts[service] = front
        for entry in self.index.referenced(service, "service_registries", kind="discovery_service"):
            self.parts[entry] = front
            front.also.append(_name(entry))
        front.also += re.findall(r'"(?:dns|discovery)_name": "([^"]+)', json.dumps(service.values))
        groups = self.index.referenced(service, "load_balancer")
        if service.blocks("load_balancer"):
            front.is_entry = front.is_loopback_only = front.listens = True  # unless its balancer is in the file
            front.entry_evidence = f"{service.address} load_balancer"
            candidates = self.index.of_type("aws_lb_target_group")
            groups = groups or [
                group for group in candidates if len(candidates) == 1 or (group.keys and group.keys == service.keys)
            ]
        for group in groups:
            self.targets[group].append(front)

    def _add_function(self, function: Resource) -> None:
        where, part = function.address, self.workloads.add_part(_name(function), function.address)
        variables = {
            name: Variable(value, where)
            for block in function.blocks("environment")
            for name, value in (block.get("variables") or {}).items()
        }
        self.parts[function], self.workloads.containers[part.name] = part, Container("", "", where, variables)
        limit = _count(function, "reserved_concurrent_executions") or Fact(
            max(ACCOUNT_CONCURRENCY // len(self.index.of_type(function.type)), 10),
            "assumed: its share of the account's concurrency limit",
            Basis.ASSUMED,
        )
        settings = {"max": limit.value}
        for entry in self._referring(function, "aws_lambda_provisioned_concurrency_config", "function_name"):
            settings |= {"min": warm.value} if (warm := _count(entry, "provisioned_concurrent_executions")) else {}
        part.keys["autoscale"] = replace(limit, value={"lambda": settings})
        part.remarks.append(f"Lambda admits at most {10 * limit.value:,} calls a second")
        if timeout := _count(function, "timeout"):
            part.called["timeout"] = replace(timeout, value=f"{timeout.value}s")
        self.dependencies.append((part, function, "environment"))

    def _add_triggers(self) -> None:
        for url in self.index.of_type("aws_lambda_function_url"):
            for part in self._parts_of(url, "function_name", kind="function"):
                part.is_entry, part.entry_evidence = True, url.address
        for rule in self.index.of_type("aws_cloudwatch_event_target"):
            if any(other.values.get("schedule_expression") for other in self.index.referenced(rule, "rule")):
                for part in self._parts_of(rule, "arn", kind="function"):
                    part.background = "scheduler"
        for subscription in self.index.of_type("aws_sns_topic_subscription"):
            for topic in self.index.referenced(subscription, "topic_arn"):
                self.targets[topic] += self._parts_of(subscription, "endpoint", kind=QUEUE)
        for mapping in self.index.of_type("aws_lambda_event_source_mapping"):
            queues = [queue for queue in self._parts_of(mapping, "event_source_arn") if queue.role == "broker"]
            for part in self._parts_of(mapping, "function_name", kind="function"):
                if queues and not part.consumer and mapping.values.get("enabled") is not False:
                    self._make_consumer(part, queues[0], mapping)
                else:
                    self.workloads.known.notes.append(f"Not read: {mapping.address}.")

    def _make_consumer(self, part: SystemPart, queue: SystemPart, mapping: Resource) -> None:
        """Turn a function into a pool of workers with a core each."""
        scaling = part.keys.pop("autoscale")
        limits = [
            positive_integer(block, "maximum_concurrency", mapping.address)
            for block in mapping.blocks("scaling_config")
        ]
        limit = min(
            [replace(scaling, value=scaling.value["lambda"]["max"]), *filter(None, limits)], key=lambda fact: fact.value
        )
        part.consumer = QueueConsumer(Fact("Lambda", mapping.address), limit, broker=queue.name)
        part.keys["concurrency"] = replace(limit, value={"threads": {"workers": limit.value}})
        part.keys["cores"] = replace(limit, basis=Basis.ASSUMED)
        part.keys["instances"] = Fact(1, "stands for all instances of the function", Basis.ASSUMED)
        part.remarks[:], part.called = ["batches and cold starts are not modelled"], {}

    def _add_attachments(self) -> None:
        """Register the functions and EC2 machines of target groups. A group's machines are one service."""
        for group in self.index.of_type("aws_lb_target_group", "aws_elb"):
            attachments = self._referring(group, "aws_lb_target_group_attachment", "target_group_arn")
            self.targets[group] += [part for entry in attachments for part in self._parts_of(entry, "target_id")]
            machines = [
                machine
                for entry in (group, *attachments)
                for machine in self.index.referenced(entry, "target_id", "instances", kind="aws_instance")
            ]
            for entry in self.index.of_type("aws_autoscaling_group", "aws_autoscaling_attachment"):
                if group in self.index.referenced(entry, "target_group_arns", "load_balancers", "lb_target_group_arn"):
                    machines += self.index.referenced(entry, "autoscaling_group_name", kind="scaling_group") or [entry]
            if machines and not self.targets[group]:
                part = self.parts.get(machines[0]) or self.workloads.add_part(_name(machines[0]), machines[0].address)
                part.keys["instances"] = _count(machines[0], "desired_capacity", "min_size") or Fact(
                    len(set(machines)), group.address
                )
                self.parts |= dict.fromkeys(machines, part)
                self.targets[group].append(part)
                self.dependencies += [
                    (part, owner, "user_data")
                    for owner in (machines[0], *self.index.referenced(machines[0], "launch_template"))
                ]

    def _add_balancer(self, balancer: Resource) -> None:
        name = _name(balancer)
        part = self.parts[balancer] = self.workloads.add_part(
            f"{name}-lb" if name in self.workloads.known.parts else name, balancer.address
        )
        part.role, part.is_entry, part.entry_evidence = "proxy", True, balancer.address
        part.is_loopback_only = bool(balancer.values.get("internal"))
        part.keys["instances"] = Fact(1, "stands for a managed service", Basis.ASSUMED)
        if balancer.values.get("load_balancer_type") != "network" and (timeout := _count(balancer, "idle_timeout")):
            part.calling["timeout"] = replace(timeout, value=f"{timeout.value}s")
        listeners = self._referring(balancer, "aws_lb_listener", "load_balancer_arn")
        self.parts |= dict.fromkeys(listeners, part)
        rules = [
            rule for listener in listeners for rule in self._referring(listener, "aws_lb_listener_rule", "listener_arn")
        ]
        groups = [
            group
            for rule in (*listeners, *rules)
            for group in self.index.referenced(rule, "default_action", "action", kind="target_group")
        ]
        is_only = self.index.of_type("aws_lb") == [balancer]
        for group in (balancer, *(self.index.of_type("aws_lb_target_group") if is_only else groups)):
            for target in self.targets[group]:
                self.workloads.link(
                    part, target, group.address, Basis.CONFIGURED if group in (balancer, *groups) else Basis.GUESSED
                )
        self.dependencies += [
            (part, entry, "integration_uri")
            for entry in self._referring(balancer, "aws_apigatewayv2_integration", "api_id")
        ]
        self.dependencies += [
            (part, entry, "uri") for entry in self._referring(balancer, "aws_api_gateway_integration", "rest_api_id")
        ]
        self.dependencies += [(part, balancer, "body"), (part, balancer, "target")]

    def _add_calls(self, part: SystemPart, resource: Resource, attribute: str) -> None:
        callees = self._parts_of(resource, attribute)
        for other in self.index.referenced(resource, attribute):
            callees += self.targets[other] if other.type == "aws_sns_topic" else []
            for secret in (other, *self._referring(other, "aws_secretsmanager_secret_version", "secret_id")):
                callees += self._parts_of(secret, "secret_string", "value")
        for callee in callees:
            if part.role == "proxy":
                self.workloads.link(part, callee, resource.address, Basis.CONFIGURED)
            # The address of a public balancer is for browsers.
            elif callee.role != "proxy" or callee.is_loopback_only:
                self.workloads.link(part, callee, f"{resource.address} {attribute}")
