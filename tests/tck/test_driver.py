"""The driver speaks the protocol of the kit."""

import json
import os
import subprocess
import sys
from pathlib import Path


def test_each_line_gets_one_answer_and_the_driver_ends_with_its_input():
    message = {"exchange": "", "routingKey": "work.dlq", "body": {"id": "m1"}}
    requests = [
        {"op": "hello"},
        {"op": "begin", "case": "X-001", "clientName": "tck"},
        {"op": "publish", **message},
        {"op": "consume", "queue": "work", "handle": "c1", "prefetch": 10, "unknown": True},
        {"op": "publish", **message, "envelope": {"id": "own"}},
        {"op": "metrics"},
        {"op": "noSuchOperation"},
        {"op": "begin", "case": "X-002", "clientName": "tck"},
        {"op": "metrics"},
        {"op": "end"},
        {"op": "end"},
    ]
    ended = subprocess.run(
        [sys.executable, Path(__file__).with_name("driver.py")],
        input="".join(json.dumps({**request, "id": number}) + "\n" for number, request in enumerate(requests)),
        env={**os.environ, "ACEMQ_TCK_AMQP_URL": "memory://"},
        capture_output=True,
        text=True,
        check=True,
    )
    answers = [json.loads(line) for line in ended.stdout.splitlines()]
    assert [answer["id"] for answer in answers] == list(range(len(requests)))
    errors = {answer["id"]: answer["error"]["kind"] for answer in answers if not answer["ok"]}
    assert errors == {2: "unroutable", 6: "unsupported"}
    assert {"publish", "consume", "pipeline", "replay"} <= set(answers[0]["result"]["ops"])
    assert answers[4]["result"] == {"messageId": "own"}
    assert "acemq.publish.total" in answers[5]["result"]["names"]
    assert "acemq.publish.total" not in answers[8]["result"]["names"]
