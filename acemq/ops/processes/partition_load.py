"""Says why a partition is late, and what helps. Another consumer does not, because a partition has only one."""

from acemq.ops.base.wording import quoted
from acemq.patterns.ordered.samples import PartitionLoad

HOT_SHARE = 0.5
"""A key with more than this part of the handlers' time limits its partition."""


def handler_time(load: PartitionLoad) -> str:
    seconds = load.handler_seconds
    return f"{seconds:,.1f} s" if seconds >= 1 else f"{round(seconds * 1000, 1):g} ms"


def busiest_key(load: PartitionLoad) -> str:
    if load.busiest_key is None:
        return "unknown"
    return f"{quoted(load.busiest_key)!r} ({load.busiest_share:.0%} of the time)"


def remedy(load: PartitionLoad) -> str:
    if load.waits_for_keys or (load.busiest_key is not None and load.busiest_share > HOT_SHARE):
        return "make the handler quicker or the key finer, since the messages of one key run one at a time"
    return "run more keys at once with consume(concurrency=…), or add processes with sharing()"
