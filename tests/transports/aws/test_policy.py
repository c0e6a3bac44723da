"""The policy in the manual allows the calls of the code, and no others."""

import ast
import json
from pathlib import Path

import botocore.session
import pytest
from aiobotocore.client import AioBaseClient
from botocore import xform_name

import acemq
from acemq import Ack, Topology, TopologyMode
from tests.support.snippets import SNIPPETS
from tests.support.waiting import until

PACKAGE = Path(acemq.__file__).parent
STATEMENTS = {each["Sid"]: each for each in json.loads((SNIPPETS / "aws/policy.json").read_text())["Statement"]}

# The Service Authorization Reference: batches have the action of the single call, and some calls need a second one.
OTHER_ACTIONS = {"s3:HeadBucket": {"s3:ListBucket"}, "sns:CreateTopic": {"sns:CreateTopic", "sns:TagResource"}}


def allowed_by(*beginnings):
    return {action for sid, each in STATEMENTS.items() if sid.startswith(beginnings) for action in each["Action"]}


def actions_of(calls):
    return {action for call in calls for action in OTHER_ACTIONS.get(call, {call.removesuffix("Batch")})}


def operations_of(service):
    return botocore.session.get_session().get_service_model(service).operation_names


def nodes_in(paths):
    return [node for path in paths for node in ast.walk(ast.parse(path.read_text()))]


def test_it_has_exactly_the_actions_that_the_code_names():
    nodes = nodes_in((PACKAGE / "transports/aws").glob("*.py"))
    texts = {node.value for node in nodes if isinstance(node, ast.Constant)}
    calls = [f"{service}:{each}" for service in ("sqs", "sns") for each in operations_of(service) if each in texts]
    assert actions_of(calls) == allowed_by("Run", "Declare", "Delete")


def test_it_has_exactly_the_actions_of_the_payload_store():
    methods = {node.attr for node in nodes_in([PACKAGE / "stores/s3.py"]) if isinstance(node, ast.Attribute)}
    calls = [f"s3:{each}" for each in operations_of("s3") if xform_name(each) in methods]
    assert actions_of(calls) == allowed_by("Payloads")


@pytest.mark.full
async def test_a_service_that_declares_nothing_needs_only_the_statements_to_run(moto_url, monkeypatch):
    calls, make_call = set(), AioBaseClient._make_api_call

    def record(client, operation, parameters):
        calls.add(f"{client.meta.service_model.service_name}:{operation}")
        return make_call(client, operation, parameters)

    async def handle(message):
        return Ack.reject("no") if message.redelivered else Ack.release()

    monkeypatch.setattr(AioBaseClient, "_make_api_call", record)
    topology = Topology().queue("orders", dead_letter=True).exchange("news", "topic").bind("orders", "news", "order.*")
    async with acemq.connect(moto_url) as mq:
        await mq.declare(topology)
    assert actions_of(calls) - {"sts:GetCallerIdentity"} <= allowed_by("Run", "Declare")  # that needs no right
    calls.clear()
    async with acemq.connect(moto_url, topology=TopologyMode.VERIFY) as mq:
        await mq.declare(topology, mode=acemq.ApplyMode.VERIFY)
        async with mq.consume("orders", int, handle) as consumer:
            await mq.publish("news", "order.placed", 1)
            await until(lambda: consumer.counters.rejected)
    assert actions_of(calls) - {"sts:GetCallerIdentity"} == allowed_by("Run")
