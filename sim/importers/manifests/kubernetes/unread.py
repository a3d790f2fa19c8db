"""Name the kinds and the keys of Kubernetes objects that the importer does not read.

Each outline lists the keys that are read and, after `ignored`, those that do not affect performance. Any other key is
reported. A key without an outline of its own is taken as a whole. Sources: the API types of Kubernetes 1.35, Istio
1.30, the Gateway API 1.6, KEDA 2.17 and Knative Serving 1.18.
"""

import re
from collections.abc import Iterable, Iterator, Mapping
from typing import Any

from sim.importers.manifests.kubernetes.objects import KubernetesObject, ObjectIndex
from sim.importers.manifests.kubernetes.scalers import QUEUE_TARGETS
from sim.importers.manifests.syntax.documents import ManifestMap

Outline = Mapping[str, Any]
"""The known keys of a mapping, each with the outline of its value, or None if the whole value is known."""
MAX_NAMED_KEYS = 40


def _outline(read: str = "", ignored: str = "", **nested: Outline) -> Outline:
    return dict.fromkeys(f"{read} {ignored}".split()) | nested


_AMOUNTS = _outline("cpu memory", ignored="ephemeral-storage")
_RESOURCES = _outline(requests=_AMOUNTS, limits=_AMOUNTS)
_PROBE = _outline(
    "periodSeconds timeoutSeconds initialDelaySeconds failureThreshold successThreshold httpGet tcpSocket exec grpc"
)
_CONTAINER = _outline(
    "name image command args env envFrom ports volumeMounts restartPolicy",
    ignored="imagePullPolicy securityContext workingDir stdin stdinOnce tty terminationMessagePath "
    "terminationMessagePolicy volumeDevices resizePolicy",
    resources=_RESOURCES,
    readinessProbe=_PROBE,
    livenessProbe=_PROBE,
    startupProbe=_PROBE,
    lifecycle=_outline("preStop"),
)
_REQUIRED, _PREFERRED = (f"{how}DuringSchedulingIgnoredDuringExecution" for how in ("required", "preferred"))
_POD = _outline(
    "volumes nodeSelector terminationGracePeriodSeconds topologySpreadConstraints hostNetwork restartPolicy "
    "containerConcurrency timeoutSeconds",
    ignored="serviceAccount serviceAccountName automountServiceAccountToken imagePullSecrets securityContext hostname "
    "subdomain setHostnameAsFQDN hostAliases hostPID hostIPC hostUsers shareProcessNamespace enableServiceLinks "
    "tolerations dnsPolicy schedulerName os",
    containers=_CONTAINER,
    initContainers=_CONTAINER,
    resources=_RESOURCES,
    affinity=_outline(nodeAffinity=_outline(_REQUIRED), podAntiAffinity=_outline(f"{_REQUIRED} {_PREFERRED}")),
)
_STRATEGY = _outline("type", rollingUpdate=_outline("maxSurge maxUnavailable"))
_REPLICATED = _outline(
    "replicas selector workloadRef",
    ignored="revisionHistoryLimit progressDeadlineSeconds serviceName volumeClaimTemplates ordinals "
    "persistentVolumeClaimRetentionPolicy templateGeneration triggers",
    template=_outline("metadata", spec=_POD),
)
_UPDATED = {**_REPLICATED, **_outline("minReadySeconds", strategy=_STRATEGY, updateStrategy=_STRATEGY)}
_SCALING_RULES = _outline(
    "stabilizationWindowSeconds selectPolicy tolerance", policies=_outline("type value periodSeconds")
)
_BEHAVIOR = _outline(scaleUp=_SCALING_RULES, scaleDown=_SCALING_RULES)
_TRAFFIC_POLICY = _outline(
    ignored="tls",
    loadBalancer=_outline("simple consistentHash", localityLbSetting=_outline("enabled")),
    connectionPool=_outline(
        tcp=_outline("maxConnections"), http=_outline("http1MaxPendingRequests http2MaxRequests maxRetries")
    ),
    outlierDetection=_outline(
        "consecutive5xxErrors consecutiveGatewayErrors interval baseEjectionTime maxEjectionPercent minHealthPercent"
    ),
)
_ISTIO_RULE = _outline(
    "match route timeout",
    ignored="name rewrite headers corsPolicy",
    retries=_outline("attempts perTryTimeout retryOn backoff"),
)
_GATEWAY_ROUTE = _outline(
    "parentRefs",
    ignored="hostnames",
    rules=_outline(
        "matches",
        ignored="name",
        backendRefs=_outline("name namespace weight", ignored="group kind port"),
        timeouts=_outline("request backendRequest"),
        retry=_outline("attempts codes backoff"),
        filters=_outline("requestMirror", ignored="type requestHeaderModifier responseHeaderModifier urlRewrite cors"),
    ),
)
_TRIGGER = _outline("type metadata", ignored="name authenticationRef metricType")
SPECS: dict[str, Outline] = {
    **dict.fromkeys(("Deployment", "StatefulSet", "DaemonSet"), _UPDATED),
    **dict.fromkeys(("ReplicaSet", "ReplicationController", "Rollout", "DeploymentConfig"), _REPLICATED),
    **dict.fromkeys(("HTTPRoute", "GRPCRoute"), _GATEWAY_ROUTE),
    "KnativeService": _outline(template=_outline("metadata", spec=_POD)),
    "Pod": _POD,
    "Service": _outline(
        "selector ports type clusterIP externalName trafficDistribution",
        ignored="clusterIPs ipFamilies ipFamilyPolicy loadBalancerIP loadBalancerClass loadBalancerSourceRanges "
        "allocateLoadBalancerNodePorts healthCheckNodePort",
    ),
    "HorizontalPodAutoscaler": _outline(
        "scaleTargetRef scaleRef minReplicas maxReplicas targetCPUUtilizationPercentage cpuUtilization metrics",
        behavior=_BEHAVIOR,
    ),
    "ScaledObject": _outline(
        "scaleTargetRef minReplicaCount maxReplicaCount pollingInterval cooldownPeriod",
        triggers=_TRIGGER,
        advanced=_outline(
            ignored="restoreToOriginalReplicaCount",
            horizontalPodAutoscalerConfig=_outline(ignored="name", behavior=_BEHAVIOR),
        ),
    ),
    "ScaledJob": _outline(
        "minReplicaCount maxReplicaCount pollingInterval",
        ignored="successfulJobsHistoryLimit failedJobsHistoryLimit envSourceContainerName",
        triggers=_TRIGGER,
        jobTargetRef=_outline(template=_outline("metadata", spec=_POD)),
    ),
    "PodDisruptionBudget": _outline("selector minAvailable maxUnavailable"),
    "VirtualService": _outline("hosts gateways", ignored="exportTo", http=_ISTIO_RULE, tcp=_outline("match route")),
    "DestinationRule": _outline(
        "host",
        ignored="exportTo",
        trafficPolicy=_TRAFFIC_POLICY,
        subsets=_outline("name labels", trafficPolicy=_TRAFFIC_POLICY),
    ),
    "Ingress": _outline("rules backend defaultBackend", ignored="tls ingressClassName"),
    **dict.fromkeys(
        ("IngressRoute", "HTTPProxy"),
        _outline(
            ignored="entryPoints tls virtualhost",
            routes=_outline(ignored="kind match conditions", services=_outline("name namespace", ignored="kind port")),
        ),
    ),
    "Route": _outline("to", ignored="host path port tls wildcardPolicy subdomain"),
}
"""The outline of the `spec` of each kind that the importer uses."""
_OTHER_KINDS = re.compile(
    r"ConfigMap|Namespace|(Cron)?Job|"
    r"(Cluster)?Role(Binding)?|ServiceAccount|\w*NetworkPolicy|PodSecurityPolicy|SecurityContextConstraints"
    r"|PersistentVolume(Claim)?|StorageClass|CSI\w+|VolumeSnapshot\w*|CustomResourceDefinition|APIService|Lease|Event"
    r"|\w+WebhookConfiguration|(Managed)?Certificate(Request)?|(Cluster)?Issuer|(Service|Pod)Monitor|PrometheusRule"
    r"|Endpoint(s|Slice)|ControllerRevision|(Ingress|Gateway)Class|Gateway|ReferenceGrant|(Peer|Request)Authentication"
    r"|AuthorizationPolicy|Telemetry|(Cluster)?TriggerAuthentication|ImageStream|BuildConfig|Grafana\w*|"
)
"""The kinds without an outline that the importer reads or reports otherwise, and those that do not affect
performance."""
UNREAD_KINDS = re.compile(rf"(?!(?:{'|'.join(SPECS)}|{_OTHER_KINDS.pattern})$).+")
"""Matches every kind that the importer does not know."""
_TOP_LEVEL = ("apiVersion", "kind", "metadata", "spec", "status")
_DEFAULTS = {
    "sessionAffinity": "None",
    "externalTrafficPolicy": "Cluster",
    "internalTrafficPolicy": "Cluster",
    "publishNotReadyAddresses": "false",
    "podManagementPolicy": "OrderedReady",
    "partition": "0",
    "paused": "false",
    "priority": "0",
    "preemptionPolicy": "PreemptLowerPriority",
}
"""Default values that `kubectl get -o yaml` prints. They change nothing, and are not reported."""
_TRAFFIC_ANNOTATIONS = re.compile(
    r"[\w.-]*(ingress\.kubernetes\.io|knative\.dev|istio\.io|linkerd\.io|keda\.sh|haproxy\.org|nginx\.org|konghq\.com"
    r"|projectcontour\.io|openshift\.io)/[\w.-]+|kubernetes\.io/\w+-bandwidth|autoscaling\.alpha\.kubernetes\.io/\w+"
)
"""Annotations that configure a proxy or an autoscaler. All other annotations are only metadata."""
_KNOWN_ANNOTATIONS = re.compile(
    r"nginx\.ingress\.kubernetes\.io/canary(-weight(-total)?)?|sidecar\.istio\.io/(inject|proxyCPU|status)"
    r"|autoscaling\.knative\.dev/(metric|target|(min|max)(-s|S)cale|window|scale-down-delay|class"
    r"|target-utilization-percentage|targetUtilizationPercentage)"
    r"|.*/.*(rewrite|ssl|tls|cors|cert|redirect|use-regex|body-size|scheme|entrypoints|creator|lastModifier|generated"
    r"|conditions|current-metrics).*",
    re.IGNORECASE,
)
"""Those of `_TRAFFIC_ANNOTATIONS` that are read, or that do not affect performance."""
_KNOWN_TRIGGER_KEYS = re.compile(
    rf"(activation)?({'|'.join(QUEUE_TARGETS)})|mode|type"
    r"|.*(name|host|address(es)?|url|servers|port|topic|group|stream|region|fromEnv|tls|sasl|ssl|index|owner)",
    re.IGNORECASE,
)
"""The metadata of a KEDA trigger that is read, or that only locates the queue."""


def unread_keys(manifest: KubernetesObject) -> Iterator[tuple[str, str]]:
    """Yield the name and the location of each key of an object that the importer does not read."""
    body = manifest.body
    yield from ((key, body.where(key)) for key in body if key not in _TOP_LEVEL and _has_effect(key, body[key]))
    yield from _keys_outside(manifest.spec, SPECS[manifest.kind], "")
    for owner in (body, manifest.spec.map("template")):
        annotations = owner.map("metadata", "annotations")
        for key in annotations:
            if _TRAFFIC_ANNOTATIONS.fullmatch(key) and not _KNOWN_ANNOTATIONS.fullmatch(key):
                yield key, annotations.where(key)
    for trigger in manifest.spec.maps("triggers") if manifest.kind in ("ScaledObject", "ScaledJob") else ():
        settings = trigger.map("metadata")
        yield from ((key, settings.where(key)) for key in settings if not _KNOWN_TRIGGER_KEYS.fullmatch(key))


def _keys_outside(mapping: ManifestMap, outline: Outline, parent: str) -> Iterator[tuple[str, str]]:
    for key, value in mapping.items():
        if key not in outline:
            if _has_effect(key, value):
                yield f"{parent}.{key}" if parent not in ("", "spec") else key, mapping.where(key)
        elif outline[key] is not None:
            for item in (value,) if isinstance(value, ManifestMap) else mapping.maps(key):
                yield from _keys_outside(item, outline[key], key)


def _has_effect(key: str, value: Any) -> bool:
    return value is not None and value != _DEFAULTS.get(key) and not key.startswith(("x-", "$"))


def describe_unread(objects: ObjectIndex, left_out: Iterable[KubernetesObject]) -> list[str]:
    """Return each unread key and each unread kind once, with its first location.

    The objects in `left_out` are not in the scenario, so their keys do not matter.
    """
    skipped, found = set(left_out), dict[str, list[str]]()
    for manifest in objects.everything():
        if manifest.kind in SPECS:
            for key, where in () if manifest in skipped else unread_keys(manifest):
                found.setdefault(key, []).append(f"{key[:80]} at {where}")
        elif UNREAD_KINDS.fullmatch(manifest.kind):
            found.setdefault(manifest.kind, []).append(f"{manifest.kind} {manifest.name} at {manifest.where}")
    return [first + (f" (and {len(others)} more)" if others else "") for first, *others in found.values()]
