"""The guard of this folder. These tests only make clients; they send nothing."""

import os

import pytest

from acemq._drivers.aws import AwsSession


@pytest.mark.parametrize("service", ["sqs", "sns", "sts", "s3"])
async def test_a_client_without_an_endpoint_has_one_on_loopback(service, closed_endpoint):
    async with AwsSession().client(service) as client:
        assert client.meta.endpoint_url == closed_endpoint


def test_only_the_dummy_credentials_can_be_found():
    assert os.environ["AWS_EC2_METADATA_DISABLED"] == "true"
    assert {os.environ[name] for name in ("AWS_CONFIG_FILE", "AWS_SHARED_CREDENTIALS_FILE")} == {os.devnull}
    assert not [name for name in os.environ if name.startswith(("AWS_PROFILE", "AWS_CONTAINER", "AWS_WEB_IDENTITY"))]
