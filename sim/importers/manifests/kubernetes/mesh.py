"""Decide which workloads have an Istio sidecar, and apply the defaults of the mesh.

The caller's sidecar balances, retries and times out, so a caller without one has none of the mesh's policies.
Source: Istio 1.30: `injectRequired` in `pkg/kube/inject/inject.go`, `route/retry/retry.go`, and the chart's values.
"""

from collections.abc import Sequence

from sim.core.words import listed, truncate_names
from sim.importers.known import Basis, Fact, SystemFacts
from sim.importers.manifests.kubernetes.objects import ObjectIndex
from sim.importers.manifests.kubernetes.pods import KubernetesWorkload
from sim.importers.manifests.kubernetes.routes import IN_MESH, service_protocol
from sim.importers.manifests.syntax.documents import ManifestMap

INJECT = "sidecar.istio.io/inject"
GRPC_RETRY = Fact("istio_grpc", "the default of Istio for gRPC: two retries", Basis.ASSUMED)


def mark_sidecars(workloads: Sequence[KubernetesWorkload], objects: ObjectIndex) -> None:
    """Set `has_sidecar` of each workload, and `is_outside_mesh` of its part.

    Istio is assumed to be everywhere if it has rules and no namespace enables injection. Without any sign of Istio,
    no workload is outside the mesh, so that the routes of another mesh apply to all callers.
    """
    labels = {namespace.name: namespace.body.map("metadata", "labels") for namespace in objects.of_kind("Namespace")}
    disabled = {name for name, own in labels.items() if own.text("istio-injection") == "disabled"}
    enabled = {
        name for name, own in labels.items() if own.text("istio-injection") == "enabled" or "istio.io/rev" in own
    }
    is_everywhere = not enabled and bool(objects.of_kind("VirtualService", "DestinationRule"))
    for workload in workloads:
        namespace = workload.manifest.namespace
        own = (workload.labels.get(INJECT) or workload.template.map("metadata", "annotations").text(INJECT)).lower()
        is_wanted = own == "true" or (own != "false" and (is_everywhere or namespace in enabled))
        is_injected = is_wanted and namespace not in disabled and workload.pod.text("hostNetwork") != "true"
        workload.has_sidecar = is_injected or workload.declares_istio_proxy
    has_istio = is_everywhere or bool(enabled) or any(workload.has_sidecar for workload in workloads)
    for workload in workloads:
        namespace_labels = labels.get(workload.manifest.namespace, ManifestMap())
        is_ambient = namespace_labels.text("istio.io/dataplane-mode") == "ambient"
        workload.part.is_outside_mesh = has_istio and not workload.has_sidecar and not is_ambient


def apply_mesh_defaults(workloads: Sequence[KubernetesWorkload]) -> None:
    """Give Istio's default policy to the calls of each workload. Only HTTP and gRPC calls are retried."""
    if not any(workload.has_sidecar for workload in workloads):
        return
    for workload in workloads:
        protocol = service_protocol(next((one for one in workload.beside if one.kind == "Service"), None))
        if workload.part.role in ("service", "proxy") and protocol != "tcp":
            workload.part.mesh_policy |= IN_MESH | ({"retry": GRPC_RETRY} if protocol == "grpc" else {})


def note_unused_mesh_policies(known: SystemFacts) -> None:
    """Name the configured mesh policies that some of the callers, or all of them, do not use."""
    callers: dict[str, list[str]] = {}
    for part in known.parts.values():
        for target in part.weights:
            callers.setdefault(target, []).append(part.name)
    for link in known.links:
        callers.setdefault(link.callee, []).append(link.caller)
    calls = []
    for name, part in known.parts.items():
        if any(fact.basis > Basis.ASSUMED for fact in part.mesh_policy.values()):
            calls += [f"{caller} → {name}" for caller in callers.get(name, ()) if known.parts[caller].is_outside_mesh]
            if (part.is_entry or name not in callers) and not part.is_behind_gateway:
                calls.append(f"users → {name}")
    if calls:
        known.notes.append(
            "Timeouts, retries and balancing of a mesh need a sidecar or a gateway at the caller, so they do not apply "
            f"to {listed(truncate_names(calls, 5))}."
        )
