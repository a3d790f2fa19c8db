"""Manifests of Kubernetes 1.34, Istio 1.27 and the Gateway API 1.3, with their older versions: read, and patched."""
