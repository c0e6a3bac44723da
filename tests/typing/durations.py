"""How type checkers see durations: calls take seconds, and attributes are `timedelta`."""

from datetime import timedelta
from typing import assert_type

from acemq import Ack, Backoff, RetryPolicy, connect
from acemq.jobs import Breaker, Dedupe, JobLimits, Jobs, Rate, Retention


def check(jobs: Jobs) -> None:
    assert_type(RetryPolicy.fixed(3, 5).first, timedelta)
    assert_type(RetryPolicy(max_attempts=3, first=0.5).ceiling, timedelta | None)
    assert_type(Ack.retry(delay=30).delay, timedelta | None)
    assert_type(Backoff(first=1).first, timedelta)
    assert_type(Rate(100, per=60).per, timedelta)
    assert_type(Breaker(open_for=timedelta(minutes=1), within=30).within, timedelta)
    assert_type(Retention(done=3600, audit=None).done, timedelta | None)
    assert_type(JobLimits(lag={"mail": (10, 60)}).lag["mail"], tuple[timedelta, timedelta])
    Dedupe("key", until=60)
    connect("memory://", close_timeout=10)
    jobs.work("default", drain=30)
    Rate(100)  # type: ignore[call-arg]  # pyright: ignore[reportCallIssue]
