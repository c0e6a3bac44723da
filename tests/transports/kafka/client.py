"""Kafka as a program without acemq uses it. Names are without the prefix, and all calls block."""

import itertools
from contextlib import closing

from confluent_kafka import Consumer, ConsumerGroupTopicPartitions, Producer, TopicPartition
from confluent_kafka import admin as kafka

from tests.services.kafka import GUEST
from tests.support.waiting import until

SECONDS = 30
_ITERATIONS = itertools.count(4_096)


def results(futures):
    return [each.result(SECONDS) for each in futures.values()]


def advertised(port):
    return b"127.0.0.1" + port.to_bytes(4)


class OtherProgram:
    def __init__(self, address, prefix):
        self.prefix = prefix
        self.settings = {"bootstrap.servers": address, "log_level": 0, "allow.auto.create.topics": False}
        self.admin = kafka.AdminClient(self.settings)

    def topics(self):
        """Return the number of partitions of each topic."""
        found = self.admin.list_topics(timeout=SECONDS).topics
        own = (name for name in found if name.startswith(self.prefix))
        return {name.removeprefix(self.prefix): len(found[name].partitions) for name in own}

    def create(self, name, partitions=1, settings=None):
        results(self.admin.create_topics([kafka.NewTopic(self.prefix + name, partitions, config=settings or {})]))
        self._wait_for(name, partitions)
        return self.prefix + name

    def grow(self, name, partitions):
        results(self.admin.create_partitions([kafka.NewPartitions(self.prefix + name, partitions)]))
        self._wait_for(name, partitions)

    def delete_topics(self, *names):
        if doomed := [self.prefix + name for name in names or self.topics()]:
            results(self.admin.delete_topics(doomed))
        for name in names:
            self._wait_for(name, None)

    def _wait_for(self, name, partitions):
        while self.topics().get(name) != partitions:
            self.admin.poll(0.01)

    def settings_of(self, name):
        (found,) = results(self.admin.describe_configs([kafka.ConfigResource("topic", self.prefix + name)]))
        return {key: each.value for key, each in found.items()}

    def write(self, name, *values, **fields):
        self.write_each(name, [{"value": value, **fields} for value in values])

    def write_each(self, name, records):
        producer = Producer(self.settings | {"partitioner": "murmur2_random", "enable.idempotence": True})
        errors = []
        for record in records:
            producer.produce(self.prefix + name, **record, on_delivery=lambda error, _: errors.append(error))
        assert producer.flush(SECONDS) == 0
        assert not any(errors)

    def read(self, name):
        """Return all records of a topic."""
        settings = {"enable.partition.eof": True, "enable.auto.commit": False, "fetch.wait.max.ms": 10}
        consumer = Consumer(self.settings | settings | {"group.id": "reader"})
        left = set(range(self.topics()[name]))
        consumer.assign([TopicPartition(self.prefix + name, number, -2) for number in left])
        records = []
        while left:
            record = consumer.poll(SECONDS)
            if record.error():
                left.discard(record.partition())
            else:
                records.append(record)
        consumer.close()
        return records

    def delete_before(self, name, offset):
        results(self.admin.delete_records([TopicPartition(self.prefix + name, 0, offset)]))

    def offsets(self, group, name):
        """Return the committed offsets of a group in a topic, by partition. The admin client's call can crash."""
        asked = [TopicPartition(self.prefix + name, number) for number in range(self.topics()[name])]
        with closing(Consumer(self.settings | {"group.id": self.prefix + group})) as consumer:
            return {each.partition: each.offset for each in consumer.committed(asked, SECONDS) if each.offset >= 0}

    def note(self, group, name):
        with closing(Consumer(self.settings | {"group.id": self.prefix + group})) as consumer:
            return consumer.committed([TopicPartition(self.prefix + name, 0)], SECONDS)[0].metadata

    def commit(self, group, name, offset, note=""):
        offsets = [TopicPartition(self.prefix + name, 0, offset, note)]
        results(self.admin.alter_consumer_group_offsets([ConsumerGroupTopicPartitions(self.prefix + group, offsets)]))

    def forget_group(self, group):
        results(self.admin.delete_consumer_groups([self.prefix + group]))

    def group(self, name):
        (found,) = results(self.admin.describe_consumer_groups([self.prefix + name]))
        return found

    def set_guests_password(self, password):
        """This is the password for SCRAM-SHA-512. The number of iterations tells when the node has the change."""
        way = kafka.ScramCredentialInfo(kafka.ScramMechanism.SCRAM_SHA_512, next(_ITERATIONS))
        change = kafka.UserScramCredentialUpsertion(GUEST, way, password.encode())
        results(self.admin.alter_user_scram_credentials([change]))
        while True:
            guest = self.admin.describe_user_scram_credentials().result(SECONDS).get(GUEST)
            if guest is not None and guest.scram_credential_infos[0].iterations == way.iterations:
                return

    def allow_guest(self, kind, beginning, *operations):
        """Grant rights on the topics or groups whose names have this beginning."""
        self.allow(GUEST, kind, self.prefix + beginning, "prefixed", *operations)

    def allow(self, user, kind, whole_name, pattern, *operations):
        subject = kind, whole_name, pattern, f"User:{user}", "*"
        results(self.admin.create_acls([kafka.AclBinding(*subject, each, "allow") for each in operations]))
        while not self.admin.describe_acls(kafka.AclBindingFilter(*subject, operations[-1], "allow")).result(SECONDS):
            self.admin.poll(0.01)


class Inbox(list):
    """The messages that its handler has got."""

    async def handle(self, message):
        self.append(message)

    @property
    def payloads(self):
        return [each.payload for each in self]

    async def has(self, count):
        await until(lambda: len(self) >= count)
