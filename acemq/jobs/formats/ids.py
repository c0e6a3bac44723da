"""Ids of jobs: UUIDs that increase within a process, or that follow from a key."""

import os
import threading
import time
import uuid
from datetime import datetime
from hashlib import blake2b, sha256

import msgspec

from acemq.errors import JobRefusedError

_TRACKING_NAMESPACE = uuid.UUID("6f0c1f0e-5d53-4b0b-9a57-2c1d7be3a4c8")
"""Part of every stored id. With another one, no earlier job would be found."""

_lock = threading.Lock()
_last = 0


if hasattr(os, "register_at_fork"):  # another thread may have the lock at the fork
    os.register_at_fork(before=_lock.acquire, after_in_parent=_lock.release, after_in_child=_lock.release)


def new_job_id() -> str:
    return new_job_ids(1)[0]


def derived_job_id(key: str, at: datetime) -> str:
    """Return the same id in each process, for a job that must be stored only once."""
    when = f"{max(int(at.timestamp() * 1_000), 0):012x}"
    rest = sha256(key.encode()).hexdigest()
    return f"{when[:8]}-{when[8:]}-7{rest[:3]}-8{rest[3:6]}-{rest[6:18]}"


def new_job_ids(count: int) -> list[str]:
    """Return ids. The text of each is greater than that of every earlier one of this process.

    They begin with the milliseconds since 1970, so that the jobs of many processes are about in order.
    The ids of one call count up from a random number.
    """
    global _last
    with _lock:
        # 48 bits of milliseconds and 12 of their fraction: if the clock stands still or goes back, the next number.
        _last = now = max(time.time_ns() * 4_096 // 1_000_000, _last + 1)
    when = f"{now:015x}"
    random = int.from_bytes(os.urandom(8))
    head = f"{when[:8]}-{when[8:12]}-7{when[12:]}-{0x8000 | random >> 50:x}-"
    first = random % (2**48 - count)
    return [head + number.to_bytes(6).hex() for number in range(first, first + count)]


def digest(*parts: object, size: int = 12) -> str:
    return blake2b(msgspec.json.encode(parts, enc_hook=repr), digest_size=size).hexdigest()


def tracked_job_id(task: str, message_id: object) -> str:
    """Return the id of the job that `task` makes of a message. It is the same in every process."""
    if not isinstance(message_id, str) or not message_id:
        raise JobRefusedError("message id", message_id, "must be a text, such as receipt.message_id")
    name = f"{task} {message_id}"  # the name of a task has no blank
    return str(uuid.uuid5(_TRACKING_NAMESPACE, name.encode(errors="backslashreplace").decode()))
