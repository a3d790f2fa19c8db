"""Component names that several modules of the Kubernetes model share."""

KUBELETS = "kubelet"
