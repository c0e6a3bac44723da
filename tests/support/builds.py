"""Two builds of one service, which differ in each change of `docs/operations/changing.md`.

Each function declares one change, and returns the function that sends a piece of work. That returns the lists of
effects that would be right for it.
"""

from dataclasses import dataclass
from functools import partial

from acemq import Saga, one_of
from acemq.jobs import JobContext


@dataclass
class Work:
    number: int


@dataclass
class Priced:
    number: int
    currency: str = "EUR"


@dataclass
class Reversed:
    number: int


@dataclass
class Fee:
    number: int
    amount: int = 0
    cents: int = 0
    memo: str = ""


class Build:
    def __init__(self, mq, jobs, *, is_new, note=None):
        """`note` takes the change, the number of the work, and its effect. Without it, the build only sends."""
        self.mq, self.jobs, self.is_new, self.is_worker = mq, jobs, is_new, note is not None
        self.version = 2 if is_new else 1
        self._note = note

    async def start(self):
        self.senders = {each.__name__: await each(self, partial(self._do, each.__name__)) for each in CHANGES}
        if self.is_worker:
            await self.jobs.work("default")
        return self

    async def _do(self, change, number, effect) -> None:
        self._note(change, number, effect)


def key_of(number):
    """Neighbours share a key, so that work of one build stands behind that of the other."""
    return f"account-{number // 4 % 100}"


async def payload_field_and_class(build, do):
    """The old build already reads the field that the new one sends. It does not know the second class."""
    names = {"priced": Priced, "reversed": Reversed} if build.is_new else {"priced": Priced, "opened": Work}
    queue = build.mq.ordered("entries", one_of(*names.values(), names=names))
    queue = await queue.keyed_by(lambda entry: key_of(entry.number)).sharing().declare()

    async def book(message):
        await do(message.payload.number, getattr(message.payload, "currency", "reversed"))

    async def send(number):
        if build.is_new and number % 5 == 0:
            await queue.send(Reversed(number))
            return [["reversed"]]
        await queue.send(entry := Priced(number, "USD") if build.is_new else Priced(number))
        return [[entry.currency]]

    if build.is_worker:
        await queue.consume(book)
    return send


async def removed_and_renamed_field(build, do):
    """This is the second deploy. The old build already has a default for `memo`, and reads both names of the amount."""
    queue = await build.mq.ordered("fees", Fee).partitions(1).declare()

    async def book(fee: Fee):
        await do(fee.number, f"{fee.cents or fee.amount}{fee.memo}")

    async def send(number):
        fields = {"cents": 5} if build.is_new else {"amount": 5, "memo": "-late"}
        await queue.send({"number": number, **fields}, key=key_of(number))
        return [["5" if build.is_new else "5-late"]]

    if build.is_worker:
        await queue.consume(book)
    return send


async def renamed_task_without_a_parameter(build, do):
    """No stored job has the parameter any more."""

    async def old(number: int, is_urgent: bool = False):
        await do(number, "told")

    async def new(number: int):
        await do(number, "told")

    task = build.jobs.task("notify", aliases=["mail"])(new) if build.is_new else build.jobs.task("mail")(old)

    async def send(number):
        await task.enqueue(number)
        return [["told"]]

    return send


async def removed_workflow_step(build, do):
    @build.jobs.task("onboard", version=build.version, retry_after_crash=True)
    async def onboard(job: JobContext, number: int):
        if not build.is_new:
            await job.step("fax", do, number, "faxed")
        await job.sleep("pause", 3)
        await job.step("greet", do, number, "greeted")

    async def send(number):
        await onboard.enqueue(number)
        return [["greeted"]] if build.is_new else [["greeted"], ["faxed", "greeted"]]

    return send


async def task_argument(build, do):
    async def old(number: int):
        await do(number, "EUR")

    async def new(number: int, currency: str = "EUR"):
        await do(number, currency)

    task = build.jobs.task("post")(new if build.is_new else old)

    async def send(number):
        currency = ["USD"] if build.is_new else []
        await task.options(lock=key_of(number)).enqueue(number, *currency)
        return [currency or ["EUR"]]

    return send


async def field_of_an_argument(build, do):
    @build.jobs.task("invoice", version=build.version)
    async def invoice(work: Priced if build.is_new else Work):
        await do(work.number, getattr(work, "currency", "EUR"))

    async def send(number):
        await invoice.enqueue(Priced(number, "USD") if build.is_new else Work(number))
        return [["USD" if build.is_new else "EUR"]]

    return send


async def workflow_step(build, do):
    return _approval(build, do, "fulfil", build.version)


async def workflow_step_without_a_version(build, do):
    return _approval(build, do, "deliver", 1)


def _approval(build, do, name, version):
    @build.jobs.task(f"{name}.refuse")
    async def refuse(job_id: str):
        await build.jobs.signal(job_id, "approval", False)

    async def ask(job, number) -> None:
        await do(number, "asked")
        await refuse.options(delay=3).enqueue(job.id)

    @build.jobs.task(name, version=version, retry_after_crash=True)
    async def fulfil(job: JobContext, number: int):
        await job.step("reserve", do, number, "reserved")
        if build.is_new:
            await job.step("ask", ask, job, number)
            if not await job.wait_for("approval", bool):
                return await job.step("release", do, number, "released")
        return await job.step("ship", do, number, "shipped")

    async def send(number):
        await fulfil.enqueue(number)
        refused = ["reserved", "asked", "released"]
        return [refused] if version > 1 else [refused, ["reserved", "shipped"]]

    return send


async def saga_step(build, do):
    async def charge(number: int) -> None:
        await do(number, "charged")

    async def insure(number: int) -> None:
        await do(number, "insured")

    saga = Saga("order", int).step("charge", charge)
    task = build.jobs.saga(saga.step("insure", insure) if build.is_new else saga, version=build.version)

    async def send(number):
        await task.enqueue(number)
        return [["charged", "insured"]] if build.is_new else [["charged", "insured"], ["charged"]]

    return send


async def pipeline_step_and_type(build, do):
    """The new build sends its amount as text, which the old one cannot decode, and has a further step."""
    payload = tuple[int, int | str] if build.is_new else tuple[int, int]

    def step(effect):
        async def run(quote: payload) -> payload:
            await do(quote[0], effect)
            return quote

        return run

    effects = ["priced", "checked", "sent"] if build.is_new else ["priced", "sent"]
    pipeline = build.mq.pipeline("quotes", payload)
    for effect in effects:
        pipeline = pipeline.step(effect, step(effect))
    running = await pipeline.start(only=None if build.is_worker else ())

    async def send(number):
        await running.send((number, "10.50" if build.is_new else 10))
        return [effects]

    return send


IN_ORDER = (payload_field_and_class, task_argument)
CHANGES = (
    *IN_ORDER,
    field_of_an_argument,
    workflow_step,
    workflow_step_without_a_version,
    removed_and_renamed_field,
    renamed_task_without_a_parameter,
    removed_workflow_step,
    saga_step,
    pipeline_step_and_type,
)
