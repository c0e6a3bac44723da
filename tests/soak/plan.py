"""The instructions of the stage for a process of `payments`."""

from pathlib import Path

import msgspec

GATEWAY_AWAY = "the gateway is away"


class BuildPlan(msgspec.Struct, frozen=True):
    """A build of `tests/support/builds.py`, which a process also runs during a deploy."""

    deploy: str
    job_store: str
    is_new: bool


class Plan(msgspec.Struct, frozen=True):
    record: str
    port: int
    partitions: int
    build: BuildPlan | None


def outage_file(record):
    """While it exists, the system that the handler calls is away."""
    return Path(f"{record}.outage")


def freeze_file(record, pid):
    """The next handler of this process removes it, and freezes the process."""
    return Path(f"{record}.freeze.{pid}")
