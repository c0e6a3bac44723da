"""Names of the objects that belong to an exclusive consumer. Its user has the rights for `acemq.owner.*`."""

from hashlib import sha256

from acemq.core.topology import MAX_NAME_BYTES


def lock_name(queue: str) -> str:
    name = f"acemq.owner.{queue}"
    if len(name.encode()) > MAX_NAME_BYTES:
        return f"acemq.owner.sha256:{sha256(queue.encode()).hexdigest()}"
    return name


def spare_name(queue: str) -> str:
    return lock_name(f"{queue}:spare")


def marker_name(queue: str) -> str:
    return lock_name(f"{queue}:node")


def prefetch_mark_name(queue: str, part: str) -> str:
    return lock_name(f"{queue}:prefetch{part}")
