"""Ends the leases of the memory broker before their time."""

from acemq.core.transport import LostBy


def expire_leases(broker, queue):
    with broker.lock:
        for message in tuple(broker.queue(queue).held.values()):
            broker.return_held(message, LostBy.LEASE)
