"""A private moto server, which stands for SQS, SNS, S3 and EventBridge. It keeps its data in memory."""

import os
import socket
import sys
from importlib.util import find_spec
from pathlib import Path

from tests.services.server import LOOPBACK, CannotBeHad, LocalServer, free_ports

REGION = "eu-west-1"


def aws_environment(endpoint: str) -> dict[str, str]:
    """Variables with which botocore uses dummy credentials, and reaches nothing but `endpoint`."""
    return {
        "AWS_ACCESS_KEY_ID": "testing",
        "AWS_SECRET_ACCESS_KEY": "dummy-secret",
        "AWS_DEFAULT_REGION": REGION,
        "AWS_ENDPOINT_URL": endpoint,
        "AWS_EC2_METADATA_DISABLED": "true",
        "AWS_CONFIG_FILE": os.devnull,
        "AWS_SHARED_CREDENTIALS_FILE": os.devnull,
        "BOTO_CONFIG": os.devnull,
        "NO_PROXY": LOOPBACK,
        "no_proxy": LOOPBACK,
    }


def without_aws(environment) -> dict[str, str]:
    return {name: value for name, value in environment.items() if not name.startswith("AWS_")}


class Moto(LocalServer):
    """Its time for each message grows with the queue, so keep queues under 200 messages."""

    @classmethod
    def obtain(cls) -> Moto:
        if find_spec("moto") is None:
            raise CannotBeHad("moto is not installed")
        return cls()

    def __init__(self) -> None:
        super().__init__()
        (self.port,) = free_ports(1)
        self.endpoint = f"http://{LOOPBACK}:{self.port}"

    @property
    def url(self) -> str:
        return f"sqs://{REGION}?endpoint={self.endpoint}"

    def client(self, service: str):
        """A boto3 client, as another program would use it."""
        import boto3

        keys = {"aws_access_key_id": "testing", "aws_secret_access_key": "dummy-secret"}
        return boto3.Session(region_name=REGION, **keys).client(service, endpoint_url=self.endpoint)

    def _command(self) -> list[str]:
        return [
            sys.executable,
            "-P",
            str(Path(__file__).with_name("moto_main.py")),
            "-H",
            LOOPBACK,
            "-p",
            str(self.port),
        ]

    def _environment(self) -> dict[str, str]:
        return without_aws(os.environ) | aws_environment(self.endpoint)

    def _answers(self) -> bool:
        with socket.socket() as probe:
            return probe.connect_ex((LOOPBACK, self.port)) == 0
