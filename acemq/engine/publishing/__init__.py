"""Publishing: from a payload to a message that the broker has confirmed.

Import these names from here, and not from the modules of the package.
"""

from acemq.engine.publishing import delay_queues, delays
from acemq.engine.publishing.copies import is_too_large, publish_smaller_copy
from acemq.engine.publishing.delay_queues import SCHEDULED_TYPE, DelayedTarget
from acemq.engine.publishing.delays import DelayMethod, aged_from_due_time, check_max_delay
from acemq.engine.publishing.draft import Draft, build_draft, declared_for, name_class
from acemq.engine.publishing.encoding import Encoder
from acemq.engine.publishing.options import (
    PUBLISH_OPTIONS,
    PublishOptions,
    check_collected,
    check_envelope,
    check_payloads,
    with_envelope,
)
from acemq.engine.publishing.public_errors import publish_error, translate_errors
from acemq.engine.publishing.publisher import Destination, MessageAddress
from acemq.engine.publishing.read_back import DeclaredClasses
from acemq.engine.publishing.receipt import Receipt, receipts_or_raise
from acemq.engine.publishing.targets import AllowedTargets

__all__ = [
    "PUBLISH_OPTIONS",
    "SCHEDULED_TYPE",
    "AllowedTargets",
    "DeclaredClasses",
    "DelayMethod",
    "DelayedTarget",
    "Destination",
    "Draft",
    "Encoder",
    "MessageAddress",
    "PublishOptions",
    "Receipt",
    "aged_from_due_time",
    "build_draft",
    "check_collected",
    "check_envelope",
    "check_max_delay",
    "check_payloads",
    "declared_for",
    "delay_queues",
    "delays",
    "is_too_large",
    "name_class",
    "publish_error",
    "publish_smaller_copy",
    "receipts_or_raise",
    "translate_errors",
    "with_envelope",
]
