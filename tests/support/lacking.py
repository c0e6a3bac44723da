"""What a machine lacks. This module needs only the standard library, as benchmarks start servers without pytest."""

from collections.abc import Sequence


class CannotBeHad(Exception):
    """A server, a program or a right is not available on this machine. `skips.py` skips the test that needs it.

    `packages`: those of Debian that would provide it.
    """

    def __init__(self, reason: str, *, packages: Sequence[str] = ()) -> None:
        super().__init__(reason)
        self.packages = tuple(packages)
