"""The causes that `--why` would test, without its reruns."""

from sim.answer.diagnosis import _account_of, _ranked


def candidates_of(results, scenario, variant, harm):
    """Return the possible causes of the harm in a variant's runs, the most suspect first."""
    return _ranked(_account_of(results, scenario, variant, harm))
