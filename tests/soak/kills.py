"""The kills of a run, drawn from its seed."""

import random
from dataclasses import dataclass

from tests.soak.program import LEASE, WORKERS

KINDS = {
    "worker killed": 3,
    "worker frozen": 2,
    "broker killed": 1,
    "database killed": 1,
    "broker frozen": 1,
    "database frozen": 1,
    "connections cut": 2,
    "connections silent": 1,
}
"""How often each kind comes in a round. Rounds are shuffled, so even a short run has all kinds."""

SURVIVOR = 0
"""The worker that is never killed, so that a leak has time to show. It suffers all else."""


@dataclass(frozen=True)
class Kill:
    at: float
    kind: str
    worker: int
    server: str
    """For connections: whether those to the `broker` or to the `database`."""
    seconds: float
    """How long the victim stays away."""


def draw_kills(seed, seconds, per_minute):
    """Return the kills in the order of time. They may overlap."""
    draw, kinds, kills = random.Random(seed), [], []
    lease = LEASE.total_seconds()
    for number in range(int(seconds / 60 * per_minute)):
        if not kinds:
            kinds = [kind for kind, count in KINDS.items() for _ in range(count)]
            draw.shuffle(kinds)
        kind = kinds.pop()
        is_past_lease = kind.endswith(("frozen", "silent"))
        kills.append(
            Kill(
                at=(number + draw.random()) * 60 / per_minute,
                kind=kind,
                worker=draw.choice([each for each in range(WORKERS) if (kind, each) != ("worker killed", SURVIVOR)]),
                server=draw.choice(("broker", "broker", "database")),
                seconds=draw.uniform(1.5 * lease, 4 * lease) if is_past_lease else draw.uniform(0, 2),
            )
        )
    return kills
