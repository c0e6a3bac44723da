"""Starts moto's server without two faults of its long polls, by which tests would depend on luck."""

import sys
import time

from moto.server import main
from moto.sqs.models import SQSBackend

POLL_SECONDS = 0.05

receive_now = SQSBackend.receive_message


def receive_message(backend, queue_name, count, wait_seconds_timeout, *arguments, **options):
    """moto's own long poll notes only at its start which groups of a FIFO queue are withheld."""
    end = time.monotonic() + wait_seconds_timeout
    while not (found := receive_now(backend, queue_name, count, 0, *arguments, **options)) and time.monotonic() < end:
        time.sleep(POLL_SECONDS)
    return found


if __name__ == "__main__":
    SQSBackend.receive_message = receive_message
    # Its threads take no lock. If they took turns within a call, two polls could get the same message.
    sys.setswitchinterval(10)
    main()
