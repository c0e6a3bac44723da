"""Consuming: passes deliveries to handlers, and settles them as the handlers decide.

Import these names from here, and not from the modules of the package.
"""

from acemq.core.consuming.adapter import (
    WRAPPER_ATTRIBUTE,
    adapt,
    adapt_handler,
    in_time,
    is_accepted,
    payload_of,
    wrapper_of,
)
from acemq.core.consuming.admission import Admission
from acemq.core.consuming.annotations import (
    check_function,
    is_assignable,
    resolve_annotations,
    split_parameters,
    takes_batch_payloads,
    takes_payload,
)
from acemq.core.consuming.any_consumer import AnyConsumer
from acemq.core.consuming.atomic_batches import AtomicBatches, AtomicBatchProcessor
from acemq.core.consuming.atomic_handlers import (
    AtomicHandler,
    ClaimGate,
    atomic_batch_handler,
    atomic_handler,
    check_one_claim,
    note_inner_handler,
)
from acemq.core.consuming.batching import Batch, BatchFunction, BatchHandler
from acemq.core.consuming.claim_failures import CURRENT_CLAIM_FAILURES, MAX_STORE_CALL_SECONDS, ClaimFailures
from acemq.core.consuming.consumer import Consumer
from acemq.core.consuming.copier import is_transient
from acemq.core.consuming.delivery_counts import pull_with_low_counts, save_from_limit
from acemq.core.consuming.environment import Environment
from acemq.core.consuming.group import drain_all
from acemq.core.consuming.handler import CURRENT_CALL, ClaimRow, HandlerCall
from acemq.core.consuming.internal import INTERNAL_RETRY_DELAY, InternalConsumer
from acemq.core.consuming.lease_standby import LeaseStandby
from acemq.core.consuming.message_stream import MessageStream
from acemq.core.consuming.options import ConsumeOptions, check_prefetch, normalized
from acemq.core.consuming.outcomes import OUTCOMES, Case, ConsumerCounters, Decision, decide, give_up
from acemq.core.consuming.poison import unexplained_deliveries
from acemq.core.consuming.processor import MessageProcessor
from acemq.core.consuming.registry import ConsumerRegistry, Pausable
from acemq.core.consuming.run_history import LastRun
from acemq.core.consuming.settler import Settler
from acemq.core.consuming.shutdown import CLOSING, DrainResult, ShutdownOnce, Stage
from acemq.core.consuming.subscriber import ConsumerState
from acemq.core.consuming.workers import Processor
from acemq.core.time_limit import HandlerTimeLimit

__all__ = [
    "CLOSING",
    "CURRENT_CALL",
    "CURRENT_CLAIM_FAILURES",
    "INTERNAL_RETRY_DELAY",
    "MAX_STORE_CALL_SECONDS",
    "OUTCOMES",
    "WRAPPER_ATTRIBUTE",
    "Admission",
    "AnyConsumer",
    "AtomicBatchProcessor",
    "AtomicBatches",
    "AtomicHandler",
    "Batch",
    "BatchFunction",
    "BatchHandler",
    "Case",
    "ClaimFailures",
    "ClaimGate",
    "ClaimRow",
    "ConsumeOptions",
    "Consumer",
    "ConsumerCounters",
    "ConsumerRegistry",
    "ConsumerState",
    "Decision",
    "DrainResult",
    "Environment",
    "HandlerCall",
    "HandlerTimeLimit",
    "InternalConsumer",
    "LastRun",
    "LeaseStandby",
    "MessageProcessor",
    "MessageStream",
    "Pausable",
    "Processor",
    "Settler",
    "ShutdownOnce",
    "Stage",
    "adapt",
    "adapt_handler",
    "atomic_batch_handler",
    "atomic_handler",
    "check_function",
    "check_one_claim",
    "check_prefetch",
    "decide",
    "drain_all",
    "give_up",
    "in_time",
    "is_accepted",
    "is_assignable",
    "is_transient",
    "normalized",
    "note_inner_handler",
    "payload_of",
    "pull_with_low_counts",
    "resolve_annotations",
    "save_from_limit",
    "split_parameters",
    "takes_batch_payloads",
    "takes_payload",
    "unexplained_deliveries",
    "wrapper_of",
]
