"""Format the shares and times of the tables."""

from sim.core.numbers import format_quantity, format_utilization


def share_text(share: float) -> str:
    return format_quantity(share, "share", 2)


def utilization_text(share: float) -> str:
    return format_utilization(share if share >= 0.1 else round(share, 3))


def time_text(time_s: float) -> str:
    return "0" if time_s < 1e-5 else format_quantity(time_s, "time", 2)
