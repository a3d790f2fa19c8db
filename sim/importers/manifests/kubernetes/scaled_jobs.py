"""Decide which of KEDA's ScaledJobs are modelled as workers."""

from sim.importers.manifests.calls.store_addresses import guess_store_product
from sim.importers.manifests.kubernetes.objects import KubernetesObject, ObjectIndex, pod_template
from sim.importers.manifests.roles.containers import _is_application


def consuming_jobs(objects: ObjectIndex) -> list[KubernetesObject]:
    """Return the ScaledJobs in which an application takes its work from a known store, and warn about the others."""
    found = []
    for job in objects.of_kind("ScaledJob"):
        has_queue = any(guess_store_product(trigger.text("type"), []) for trigger in job.spec.maps("triggers"))
        images = [body.text("image") for body in pod_template(job).map("spec").maps("containers")]
        if (
            has_queue
            and job.spec.text("maxReplicaCount") != "0"
            and any(_is_application(job.name, image) for image in images)
        ):
            found.append(job)
        else:
            objects.warnings.append(f"{job.where}: {job.title} runs no application for a known queue; left out.")
    return found
