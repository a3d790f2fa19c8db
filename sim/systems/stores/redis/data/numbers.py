"""How Redis on x86-64 adds and prints floating-point numbers."""

from fractions import Fraction

SIGNIFICANT_BITS, DECIMALS = 64, 17
"""INCRBYFLOAT computes with C's `long double`, and prints so many decimals without their trailing zeros."""
LARGEST_PRINTED_INTEGER = 2**62


def _long_double(number: Fraction) -> Fraction:
    exponent = number.numerator.bit_length() - number.denominator.bit_length()
    exponent += abs(number) >= Fraction(2) ** exponent
    unit = Fraction(2) ** (exponent - SIGNIFICANT_BITS)
    return round(number / unit) * unit


def float_sum(*texts: bytes) -> bytes:
    """Return the sum of finite numbers as INCRBYFLOAT stores it."""
    terms = (_long_double(Fraction(text.decode())) for text in texts if float(text))
    scaled = round(_long_double(sum(terms, Fraction())) * 10**DECIMALS)
    whole, decimals = divmod(abs(scaled), 10**DECIMALS)
    return f"{'-' if scaled < 0 else ''}{whole}.{decimals:0{DECIMALS}d}".rstrip("0").rstrip(".").encode()


def score_text(score: float) -> bytes:
    """Return the shortest text that gives a score back."""
    return b"%d" % score if float(score).is_integer() and abs(score) <= LARGEST_PRINTED_INTEGER else b"%r" % score
