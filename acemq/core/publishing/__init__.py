"""Publishing: from a payload to a message that the broker has confirmed.

Import these names from here, and not from the modules of the package.
"""

from acemq.core.publishing import delay_queues, delays
from acemq.core.publishing.checks import check_envelope, check_payloads
from acemq.core.publishing.copies import is_too_large, publish_smaller_copy
from acemq.core.publishing.delay_queues import SCHEDULED_TYPE, DelayedTarget
from acemq.core.publishing.delays import DelayMethod, aged_from_due_time, check_max_delay
from acemq.core.publishing.destination import Destination, MessageAddress
from acemq.core.publishing.draft import Draft, build_draft, declared_for, name_class
from acemq.core.publishing.encoding import Encoder
from acemq.core.publishing.options import PUBLISH_OPTIONS, PublishOptions, with_envelope
from acemq.core.publishing.public_errors import publish_error, translate_errors
from acemq.core.publishing.read_back import DeclaredClasses
from acemq.core.publishing.receipt import Receipt, receipts_or_raise
from acemq.core.publishing.targets import AllowedTargets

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
