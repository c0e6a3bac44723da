"""Turns the topics and commits under one prefix into JSON, and back. `other` is an `OtherProgram`."""

import json

from confluent_kafka import TopicCollection

from tests.stored.dumps import as_bytes, as_text
from tests.transports.kafka.client import SECONDS, results

FILE = "kafka.json"
PREFIX = "stored."
_SETTINGS = ("cleanup.policy", "retention.ms", "retention.bytes", "max.message.bytes", "message.timestamp.type")
_FOR_EVER = {"retention.ms": "-1"}
"""The records keep their old timestamps, so the broker would delete them."""
_ID_IN_NOTE = 8
"""The note of a commit has so many characters of its topic's id."""


def url_on(server):
    return f"{server.url}?prefix={PREFIX}&partitions=1&session_timeout=4"


def dump(other):
    groups = [each.group_id.removeprefix(PREFIX) for each in other.admin.list_consumer_groups().result(SECONDS).valid]
    topics = {name: _topic(other, name, sorted(groups)) for name in sorted(other.topics())}
    return json.dumps(topics, indent=1) + "\n"


def load(other, text):
    """Kafka gives each new topic an id, which takes the place of the dumped one."""
    for name, topic in json.loads(text).items():
        other.create(name, settings=topic["settings"] | _FOR_EVER)
        new_id = _id_of(other, name)
        text = text.replace(topic["id"], new_id).replace(topic["id"][:_ID_IN_NOTE], new_id[:_ID_IN_NOTE])
    for name, topic in json.loads(text).items():
        other.write_each(name, [_as_written(**record) for record in topic["records"]])
        for group, (offset, note) in topic["commits"].items():
            other.commit(group, name, offset, note)


def _topic(other, name, groups):
    assert other.topics()[name] == 1
    records, settings = other.read(name), other.settings_of(name)
    assert [each.offset() for each in records] == list(range(len(records)))
    offsets = {group: other.offsets(group, name) for group in groups}
    return {
        "id": _id_of(other, name),
        "settings": {key: settings[key] for key in _SETTINGS},
        "commits": {group: [found[0], other.note(group, name)] for group, found in offsets.items() if found},
        "records": [_as_dumped(each) for each in records],
    }


def _as_dumped(record):
    return {
        "key": as_text(record.key()),
        "value": as_text(record.value()),
        "timestamp": record.timestamp()[1],
        "headers": {name: as_text(value) for name, value in record.headers() or ()},
    }


def _as_written(key, value, timestamp, headers):
    pairs = [(name, as_bytes(each)) for name, each in headers.items()]
    return {"key": as_bytes(key), "value": as_bytes(value), "timestamp": timestamp, "headers": pairs}


def _id_of(other, name):
    (found,) = results(other.admin.describe_topics(TopicCollection([other.prefix + name])))
    return str(found.topic_id)
