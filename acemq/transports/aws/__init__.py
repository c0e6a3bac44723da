"""Transport on Amazon SQS, with SNS topics as its exchanges."""

from __future__ import annotations

from acemq.core.transport import Transport

from .options import read_url
from .port import AwsTransport


def transport(url: str, /, **options: object) -> Transport:
    """Make a transport from `sqs://region`, and check all options. Does no I/O and needs no event loop.

    `acemq.transports.aws.options.AwsOptions` has the options.
    """
    return AwsTransport(*read_url(url, options))
