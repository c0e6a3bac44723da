"""Asks glibc how much memory is in use. The size of a process also counts what was freed and not returned."""

import ctypes

_FIELDS = ("arena", "ordblks", "smblks", "hblks", "hblkhd", "usmblks", "fsmblks", "uordblks", "fordblks", "keepcost")


class _Info(ctypes.Structure):
    _fields_ = tuple((name, ctypes.c_size_t) for name in _FIELDS)


def heap_megabytes():
    """Return what is in use, and the gaps between it. Both are 0 with another C library."""
    if (ask := getattr(ctypes.CDLL(None), "mallinfo2", None)) is None:
        return 0, 0
    ask.restype = _Info
    info = ask()
    return (info.uordblks + info.hblkhd) / 2**20, (info.fordblks - info.keepcost) / 2**20
