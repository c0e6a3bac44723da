"""Measures the processor time of acemq on a stub of SQS, beside aiobotocore with batches and with single calls."""

from collections.abc import Sequence
from functools import partial

from benches.rounds import Measure
from benches.running import Figures, RunFailed, Task, python_client, run_client
from benches.targets import Target

OURS, BATCHED, ONE_BY_ONE = "acemq", "batches by hand", "one by one"
JOBS = {OURS: "with_acemq", BATCHED: "batched", ONE_BY_ONE: "one_by_one"}
ROUND_TRIP = "send, receive and delete"
LATENCY_SECONDS = 0.005

_PATIENCE_SECONDS = 300

TARGETS: Sequence[Target] = (
    *(
        Target(
            name=f"{ROUND_TRIP}, processor time, of {peer}",
            measure=ROUND_TRIP,
            ours=OURS,
            peer=peer,
            figure="cpu_per_10k",
        )
        for peer in (BATCHED, ONE_BY_ONE)
    ),
    Target(name="calls for 1,000 messages", measure=ROUND_TRIP, ours=OURS, figure="calls_per_1k"),
)


def measures(*, quick: bool = False) -> Sequence[Measure]:
    count = 2_000 if quick else 5_000
    candidates = {name: partial(_run, job, count // (5 if name == ONE_BY_ONE else 1)) for name, job in JOBS.items()}
    return (Measure(name=ROUND_TRIP, candidates=candidates),)


def _run(job: str, count: int) -> Figures:
    from tests.transports.aws.stub import Stub  # it needs the extra `aws`

    with Stub(validates=False) as stub:
        stub.latency, stub.sqs.longest_poll = LATENCY_SECONDS, 1
        for name in ("bench", "warm-up"):
            stub.run(stub.sqs.CreateQueue, name)
        task = Task(job=job, url=stub.endpoint, queue="bench", count=count)
        figures = run_client(python_client("sqs", task), _PATIENCE_SECONDS)
        if left := len(stub.sqs.queues["bench"].messages):
            raise RunFailed(f"{left} messages were not deleted")
        calls = sum(call.parameters.get("QueueUrl", "").endswith("/bench") for call in stub.calls)
    return {**figures, "calls_per_1k": round(1_000 * calls / count, 1)}
