"""A connection to a broker: `Connection`, which a program uses, and `Runtime`, on which patterns and workers build.

Import these names from here, and not from the modules of the package.
"""

from acemq.engine.connection.bindings import UNBIND_TIMEOUT, unbinding
from acemq.engine.connection.connection import Connection, opening, runtime_of
from acemq.engine.connection.health import PROBE_LIMIT, Health, HealthPart, Status
from acemq.engine.connection.options import Control
from acemq.engine.connection.runtime import Runtime
from acemq.engine.connection.scope_rules import add_worker_to_scope, may_fetch_work

__all__ = [
    "PROBE_LIMIT",
    "UNBIND_TIMEOUT",
    "Connection",
    "Control",
    "Health",
    "HealthPart",
    "Runtime",
    "Status",
    "add_worker_to_scope",
    "may_fetch_work",
    "opening",
    "runtime_of",
    "unbinding",
]
