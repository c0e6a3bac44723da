"""Release and discard of retired outbox records."""

from collections.abc import Awaitable, Callable
from functools import partial

from msgspec.structs import replace
from starlette.exceptions import HTTPException

from acemq.deck.acts.bulk import BulkAct
from acemq.deck.acts.single import FormInput
from acemq.deck.visit import Visit
from acemq.ops import outbox as ops
from acemq.ops.base.bulk import BulkResult, BulkScope, Pace, Preview


def _ticked(verb: str, visit: Visit) -> tuple[str, ...]:
    """A record does not tell when it was retired, so only ids keep a discard to the records of its preview."""
    if not (ids := visit.fields.ids()) and not (verb == "release" and visit.fields.text("all")):
        raise HTTPException(400, "No record is selected. Go back, and tick at least one row.")
    return ids


async def _preview(verb: str, visit: Visit) -> Preview[ops.RetiredRecord]:
    return await ops.preview(visit.outbox, verb, _ticked(verb, visit))


async def _release(visit: Visit, scope: BulkScope, pace: Pace) -> BulkResult:
    return await _change("release", visit, scope, pace, ops.release)


async def _discard(visit: Visit, scope: BulkScope, pace: Pace) -> BulkResult:
    return await _change("discard", visit, scope, pace, partial(ops.discard, reason=visit.fields.required("reason")))


async def _change(
    verb: str, visit: Visit, scope: BulkScope, pace: Pace, act: Callable[..., Awaitable[BulkResult]]
) -> BulkResult:
    ids = await ops.ids_in(visit.outbox, scope, _ticked(verb, visit))

    def of_preview(result: BulkResult) -> BulkResult:
        return replace(result, asked=scope.most, skipped={**result.skipped, "gone": scope.most - len(ids)})

    reporting = Pace(per_call=pace.per_call, within=pace.within, progress=lambda each: pace.progress(of_preview(each)))
    return of_preview(await act(visit.outbox, ids, by=visit.actor, pace=reporting, jobs=visit.audit_jobs))


BULK_ACTS = {
    "release-records": BulkAct(
        verb="release",
        done="released",
        thing="retired record",
        lead="A relay tries each again, with all its attempts.",
        selected_by=("all",),
        preview=partial(_preview, "release"),
        run=_release,
        back=lambda _: "outbox",
    ),
    "discard-records": BulkAct(
        verb="discard",
        done="discarded",
        thing="retired record",
        lead="They are never published. The records that wait behind them are.",
        role="purge",
        selected_by=(),
        inputs=[FormInput("reason", "Reason", hint="It is kept with each record.")],
        preview=partial(_preview, "discard"),
        run=_discard,
        back=lambda _: "outbox",
    ),
}
