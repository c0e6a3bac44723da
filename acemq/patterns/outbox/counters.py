"""The numbers that a relay gives to its program."""

import msgspec


class RelaySweep(msgspec.Struct, frozen=True):
    """Result of one pass, or of `Outbox.sweep`."""

    published: int = 0
    failed: int = 0
    """Records with one more attempt, and retired ones."""
    given_back: int = 0
    """Records that were not tried, or that the broker has not answered. They used no attempt."""
    errors: tuple[BaseException, ...] = ()
    """Errors of the failed records, and of the store while it marked records."""

    def __add__(self, other: RelaySweep) -> RelaySweep:
        return RelaySweep(
            self.published + other.published,
            self.failed + other.failed,
            self.given_back + other.given_back,
            self.errors + other.errors,
        )


class RelayCounters(msgspec.Struct):
    """Numbers of a relay since it was created."""

    published: int = 0
    failed: int = 0
    given_back: int = 0
    sweeps: int = 0
    """Number of fetches, including those that found no record."""
    lease_lost: int = 0
    """Records that were marked too late. Another relay had fetched them, and publishes them again."""
