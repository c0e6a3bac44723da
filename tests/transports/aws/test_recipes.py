"""The manual's programs for AWS, beside other senders and consumers."""

import asyncio
import json
import runpy
from base64 import b64encode

import pytest

from tests.services.moto import REGION
from tests.support.snippets import SNIPPETS
from tests.support.waiting import until


@pytest.fixture
def queue_of(moto, moto_url):
    """Create a queue as another tool would. Return its URL and ARN."""
    sqs, prefix = moto.client("sqs"), moto_url.rpartition("prefix=")[2]

    def create(name):
        url = sqs.create_queue(QueueName=prefix + name)["QueueUrl"]
        return url, sqs.get_queue_attributes(QueueUrl=url, AttributeNames=["QueueArn"])["Attributes"]["QueueArn"]

    return create


@pytest.fixture
def prints(moto_url, monkeypatch):
    async def run(recipe, *lines):
        printed = []
        monkeypatch.setenv("ACEMQ_URL", moto_url)
        given = {"print": lambda *words: printed.append(" ".join(map(str, words)))}
        app = runpy.run_path(str(SNIPPETS / "aws" / recipe), given)["app"]
        async with app.lifespan():
            await until(lambda: len(printed) >= len(lines))
        assert sorted(printed) == sorted(lines)

    return run


@pytest.mark.full
async def test_boto3_directly_and_in_a_notification_of_sns(moto, queue_of, prints, name):
    (url, arn), sns = queue_of("orders"), moto.client("sns")
    attributes = {"tenant": {"DataType": "String", "StringValue": "acme"}}
    moto.client("sqs").send_message(QueueUrl=url, MessageBody='{"id": "o-1"}', MessageAttributes=attributes)
    topic = sns.create_topic(Name=name[-8:])["TopicArn"]
    sns.subscribe(TopicArn=topic, Protocol="sqs", Endpoint=arn)
    sns.publish(TopicArn=topic, Message='{"id": "o-2"}', MessageAttributes=attributes)
    await prints("from_boto3.py", "shipping o-1 for acme", "shipping o-2 for acme")


async def test_a_function_of_lambda_publishes_what_boto3_reads(moto, moto_url, queue_of, monkeypatch):
    url, _ = queue_of("orders")
    monkeypatch.setenv("ACEMQ_URL", moto_url)
    handler = runpy.run_path(str(SNIPPETS / "aws" / "lambda_function.py"))["handler"]
    await asyncio.to_thread(handler, {"order": "o-1"}, None)
    (message,) = moto.client("sqs").receive_message(QueueUrl=url, MessageAttributeNames=["All"])["Messages"]
    assert json.loads(message["Body"]) == {"id": "o-1"}
    assert message["MessageAttributes"]["tenant"]["StringValue"] == "acme"


@pytest.mark.full
async def test_events_of_s3_and_eventbridge(moto, queue_of, prints, name):
    s3, events, bucket = moto.client("s3"), moto.client("events"), f"uploads-{name[-8:]}"
    s3.create_bucket(Bucket=bucket, CreateBucketConfiguration={"LocationConstraint": REGION})
    to_queue = {"QueueArn": queue_of("uploads")[1], "Events": ["s3:ObjectCreated:*"]}
    s3.put_bucket_notification_configuration(
        Bucket=bucket, NotificationConfiguration={"QueueConfigurations": [to_queue]}
    )
    s3.put_object(Bucket=bucket, Key="scans/page 1.png", Body=b"")
    events.put_rule(Name=bucket, EventPattern=json.dumps({"source": [bucket]}))
    events.put_targets(Rule=bucket, Targets=[{"Id": "queue", "Arn": queue_of("refunds")[1]}])
    events.put_events(Entries=[{"Source": bucket, "DetailType": "Refund", "Detail": '{"order": "o-1"}'}])
    await prints("events.py", "uploaded scans/page 1.png", "refund of o-1")


@pytest.mark.full
async def test_a_task_of_celery(moto, queue_of, prints):
    def encoded(value):
        return b64encode(json.dumps(value).encode()).decode()

    # As Celery 5.7 sends it, without most headers and properties.
    message = {
        "body": encoded(
            [["amy@example.com"], {"copies": 2}, dict.fromkeys(("callbacks", "errbacks", "chain", "chord"))]
        ),
        "content-encoding": "utf-8",
        "content-type": "application/json",
        "headers": {"lang": "py", "task": "mail.send", "id": "b6fa2a4f-2c92-48f1-a430-930f78e01ef9", "eta": None},
        "properties": {"delivery_info": {"exchange": "", "routing_key": "celery"}, "body_encoding": "base64"},
    }
    moto.client("sqs").send_message(QueueUrl=queue_of("celery")[0], MessageBody=encoded(message))
    await prints("celery_tasks.py", "mail.send ['amy@example.com'] {'copies': 2}")
