"""The calls of one publish, one delivery and one job do not grow unnoticed."""

import secrets

import pytest

from benches.running import Task, python_client, run_client

CALLS = {"publish": 62, "deliver": 79, "job": 170}
"""Raise a number only for something that every message or job needs."""
SLACK = 0.04
"""The counts differ a little between versions of Python and of the servers."""


def check(job, url):
    task = Task(job=job, url=url, queue=f"calls-{secrets.token_hex(4)}", count=60)
    calls = run_client(python_client("calls", task), patience=120)["calls"]
    assert calls == pytest.approx(CALLS[job], rel=SLACK)


@pytest.mark.parametrize("job", ["publish", "deliver"])
def test_a_message_on_rabbitmq_makes_the_known_number_of_calls(job, rabbit_url):
    check(job, rabbit_url)


@pytest.mark.full
@pytest.mark.ci
def test_a_job_on_postgresql_makes_the_known_number_of_calls(postgres_url):
    check("job", postgres_url)
