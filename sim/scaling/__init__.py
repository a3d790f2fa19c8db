"""Autoscalers: who starts and stops a service's spare instances. One file each, registered by name."""

from sim.scaling import keda as keda
from sim.scaling import knative as knative
from sim.scaling import kubernetes as kubernetes
from sim.scaling.scaler import SCALERS, Autoscaling, Scaler, register

__all__ = ["SCALERS", "Autoscaling", "Scaler", "register"]
