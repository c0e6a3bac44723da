"""Return values of tasks and of recorded steps, as a store keeps them."""

from __future__ import annotations

from datetime import timedelta

import msgspec

MAX_RESULT_BYTES = 65_536
"""Before base64, which makes a payload that is not text a third longer."""
STEP_NAME_LIMIT = 128


class EncodedResult(msgspec.Struct, frozen=True):
    payload: str
    content_type: str


class KeptResult(msgspec.Struct, frozen=True):
    """The result of a job that succeeds, and how long the store is to keep it."""

    value: EncodedResult
    keep: timedelta


class TaskResult(msgspec.Struct, frozen=True):
    """The result of an archived job, and the task whose annotation decodes it."""

    task: str
    value: EncodedResult
