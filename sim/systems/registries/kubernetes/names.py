"""Component names that several modules of the Kubernetes model share."""

from __future__ import annotations

KUBELETS = "kubelet"
