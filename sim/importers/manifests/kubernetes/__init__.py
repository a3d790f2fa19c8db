"""Read and patch manifests of Kubernetes 1.34, Istio 1.27 and the Gateway API 1.3, and of their older versions."""
