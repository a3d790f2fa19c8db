"""Counter-based random numbers: each random draw is a pure function of (key, counter).

The generator is SplitMix64 (Steele, Lea & Flood, OOPSLA 2014, figure 16): `word(key, k)` is the k-th output of the
generator seeded with `key`. Keys form a tree: `derive` gives a child's key by a second, different finaliser
(MurmurHash3's fmix64), so that no child's key equals one of its parent's words. Streams are named: `stream_key`
hashes the seed and the stream's *name*, never its index, so that adding a component leaves the others' draws alone.
"""

import hashlib

import numpy as np

from sim.core.compiled.jit import f8, i8, kernel, u8

GOLDEN = np.uint64(0x9E3779B97F4A7C15)
_A1, _A2 = np.uint64(0xBF58476D1CE4E5B9), np.uint64(0x94D049BB133111EB)
_B1, _B2 = np.uint64(0xFF51AFD7ED558CCD), np.uint64(0xC4CEB9FE1A85EC53)
_ODD = np.uint64(0xD1342543DE82EF95)
_S27, _S30, _S31, _S33, _S12 = np.uint64(27), np.uint64(30), np.uint64(31), np.uint64(33), np.uint64(12)
_ONE = np.uint64(1)
_SCALE = 2.0**-52
MASK = 2**64 - 1


@kernel(u8, u8, u8)
def word(key, k):
    """Return the k-th 64-bit word of the random stream `key`."""
    z = key + (k + _ONE) * GOLDEN
    z = (z ^ (z >> _S30)) * _A1
    z = (z ^ (z >> _S27)) * _A2
    return z ^ (z >> _S31)


@kernel(f8, u8, i8)
def uniform(key, k):
    """Return the k-th uniform number of the random stream `key`, in the open interval (0, 1)."""
    return (np.float64(word(key, np.uint64(k)) >> _S12) + 0.5) * _SCALE


@kernel(u8, u8, u8)
def derive(key, salt):
    """Derive the key of a child stream from its parent's key and a `salt` (a number or the hash of a name)."""
    z = key ^ (salt * _ODD + GOLDEN)
    z = (z ^ (z >> _S33)) * _B1
    z = (z ^ (z >> _S33)) * _B2
    return z ^ (z >> _S33)


_GOLDEN_INT, _A1_INT, _A2_INT = int(GOLDEN), int(_A1), int(_A2)


def draw(key: np.uint64 | int, k: int) -> float:
    """Return the same value as `uniform`, computed with Python integers for use outside compiled code."""
    z = int(key) + (k + 1) * _GOLDEN_INT & MASK
    z = (z ^ z >> 30) * _A1_INT & MASK
    z = (z ^ z >> 27) * _A2_INT & MASK
    return (((z ^ z >> 31) >> 12) + 0.5) * _SCALE


def name_hash(name: str) -> np.uint64:
    """A stable 64-bit hash of a name."""
    return np.uint64(int.from_bytes(hashlib.blake2b(name.encode(), digest_size=8).digest(), "little"))


def stream_key(seed: int, replication: int, name: str) -> np.uint64:
    """Return the key of a named random stream in one replication."""
    return name_hash(f"{seed}/{replication}/{name}")
