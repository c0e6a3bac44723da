"""Transport on Apache Kafka, with the client confluent-kafka.

Kafka is a log: it has no acknowledgement of one message, no requeue, no delay and no dead letters. This package builds
them from ordinary topics and groups, which other programs and Kafka's own tools understand.

    sending     publisher -> records -> producer
    receiving   fetcher -> intake -> feed -> reader -> subscription; member holds the partitions, and commits progress
    topology    declarations -> layout -> registry, which is one of the tables
"""

from importlib.util import find_spec

from acemq.core.transport import Transport
from acemq.errors import MissingExtraError

from .options import read_url


def transport(url: str, /, **options: object) -> Transport:
    """Make a transport from `kafka://host1,host2`, and check all options. Does no I/O and needs no event loop.

    `acemq.transports.kafka.options.KafkaOptions` has the options.
    """
    address, checked = read_url(url, options)
    if find_spec("confluent_kafka") is None:
        raise MissingExtraError("kafka://", "kafka")
    from .port import KafkaTransport

    return KafkaTransport(address, checked)
