"""Autoscalers, which start and stop the instances of a service. Each has its own file, which is listed here."""

from sim.systems.scaling.scaler import SCALERS, Autoscaling, Scaler, register

__all__ = ["SCALERS", "Autoscaling", "Scaler", "register"]

_FILES = {"lambda": "aws_lambda", "kubernetes@1.35": "kubernetes", "keda@2.17": "keda", "knative@1.18": "knative"}
SCALERS.declare({name: f"{__name__}.{file}" for name, file in _FILES.items()})
