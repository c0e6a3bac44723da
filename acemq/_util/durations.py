"""Durations as text for people."""

from datetime import timedelta

_UNITS = (("d", 86_400), ("h", 3_600), ("m", 60))


def duration_text(length: timedelta) -> str:
    """Return `1.5 s`, `90 s` or `3 h`, in the largest unit that fits twice."""
    seconds = max(length.total_seconds(), 0)
    for unit, size in _UNITS:
        if seconds >= 2 * size:
            return f"{seconds // size:.0f} {unit}"
    return f"{seconds:.2g} s" if seconds < 10 else f"{seconds:.0f} s"
