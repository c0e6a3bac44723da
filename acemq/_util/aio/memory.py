"""The memory that this process uses."""

import mmap
import sys


def resident_bytes() -> int:
    """Return the resident memory. Systems without `/proc` give its peak, and Windows gives 0."""
    if sys.platform == "win32":
        return 0
    try:
        with open("/proc/self/statm", "rb", buffering=0) as pages:
            return int(pages.read(256).split()[1]) * mmap.PAGESIZE
    except OSError:
        import resource

        return resource.getrusage(resource.RUSAGE_SELF).ru_maxrss * (1 if sys.platform == "darwin" else 1024)


def size_text(size: int) -> str:
    return f"{size / 2**20:,.0f} MiB"
