"""Names of released versions that still work. Editors do not offer them, and only the Upgrading page lists them.

Members that moved away from `Connection` are in `connection/released.py`.
"""

from __future__ import annotations

import sys
from collections.abc import Mapping
from typing import TypedDict

NAMES: Mapping[str, str] = {
    "BlockingPulled": "BlockingPulledMessage",
    "Claim": "IdempotencyClaim",
    "ClaimStore": "PayloadStore",
    "ClaimStoreError": "PayloadStoreError",
    "Drained": "DrainResult",
    "FileClaimStore": "FilePayloadStore",
    "Handled": "SettlementResult",
    "InMemoryOutboxStore": "MemoryOutboxStore",
    "MemoryClaimStore": "MemoryPayloadStore",
    "Pulled": "PulledMessage",
    "Receiving": "MessageStream",
    "Responding": "RequestHandler",
    "SetAside": "FailureInfo",
    "Stop": "ItineraryStop",
    "StopReason": "ReplayStopReason",
    "Sweep": "RelaySweep",
    "Unit": "UnitOfWork",
}
"""Public names of `acemq`, each with the current one."""

CONSUME_OPTIONS: Mapping[str, str] = {"set_aside": "dead_letter_queue_of", "turn": "lower_lane_every"}
"""Options of a consumer, each with the current one."""


class ReleasedConsumeOptions(TypedDict, total=False):
    """Released options of a consumer, for type checkers."""

    set_aside: str
    turn: int


_MODULES = (
    "acemq.adapters",
    "acemq.adapters.memory",
    "acemq.adapters.sql",
    "acemq.adapters.sql.idempotency",
    "acemq.adapters.sql.outbox",
    "acemq.claim_check",
    "acemq.connect_options",
    "acemq.consuming.groups",
    "acemq.consuming.receiving",
    "acemq.consuming.settling",
    "acemq.encryption",
    "acemq.health",
    "acemq.interceptors",
    "acemq.jobs.controls",
    "acemq.jobs.dead_jobs",
    "acemq.jobs.failures",
    "acemq.jobs.history",
    "acemq.jobs.job_run",
    "acemq.jobs.options",
    "acemq.jobs.reading",
    "acemq.jobs.schedules.controls",
    "acemq.opening",
    "acemq.patterns.once",
    "acemq.patterns.ordered.described",
    "acemq.plan",
    "acemq.publishing.outbound",
    "acemq.stats",
    "acemq.stopping",
)
"""Modules that no longer exist. `acemq` itself stands in for them, because pickled objects refer to them."""

JOB_VALUE_MODULES = (
    *("breakers", "capabilities", "enqueueing", "operating", "outcomes", "rates", "reading", "results", "retention"),
    *("running", "states"),
)
"""Former modules of `acemq.stores.job_values`. That package stands in for them, for the same reason."""


def add_names() -> None:
    """Add the released names to each module below `acemq` that is loaded and has the current ones.

    `acemq` itself finds them when they are used, so that `dir(acemq)` leaves them out.
    """
    for path in [path for path in sys.modules if path.startswith("acemq.")]:
        add_names_to(path)
    sys.modules.update(dict.fromkeys(_MODULES, sys.modules["acemq"]))


def add_names_to(path: str) -> None:
    """Add the released names to one module."""
    module = vars(sys.modules[path])
    for released, current in NAMES.items():
        if current in module and released not in module:
            module[released] = module[current]
            if current in module.get("__all__", ()):
                module["__all__"].append(released)
