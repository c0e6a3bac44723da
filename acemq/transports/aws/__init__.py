"""Transport on Amazon SQS, with SNS topics as its exchanges.

Depths are approximate, so a replay ends at the first empty poll. AWS refuses the name of a deleted queue for a minute.
A FIFO queue can be bound only to an exchange with `ordered=True`, and a delayed message cannot have an `ordering_key`.

Of an existing queue, only the attributes that the topology names are compared: `lease` is the visibility timeout, and
`native={"aws": {…}}` names others. A binding never narrows an existing subscription, so one without a filter still gets
everything. A `.dlq` or `.parked` that acemq creates gets the KMS key of its queue.
"""

from acemq.core.transport import Transport

from .options import read_url
from .port import AwsTransport


def transport(url: str, /, **options: object) -> Transport:
    """Make a transport from `sqs://region`, and check all options. Does no I/O and needs no event loop.

    `acemq.transports.aws.options.AwsOptions` has the options.
    """
    return AwsTransport(*read_url(url, options))
