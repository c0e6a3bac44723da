"""A strict stand-in for SQS and SNS: it refuses what their documentation refuses, and fails when a test asks for it.

It shares no code and no constant with the transport.
"""

from tests.transports.aws.stub.faults import Unruly, after, edit_answer, fail_entries, lose_answer, refuse
from tests.transports.aws.stub.rules import ACCOUNT, REGION, Refusal, size_of
from tests.transports.aws.stub.server import Stub

__all__ = [
    "ACCOUNT",
    "REGION",
    "Refusal",
    "Stub",
    "Unruly",
    "after",
    "edit_answer",
    "fail_entries",
    "lose_answer",
    "refuse",
    "size_of",
]
