"""An act on many things: preview, slices and result. Its state travels in the address, so any process continues it."""

import asyncio
from collections import Counter
from collections.abc import Awaitable, Callable, Mapping, Sequence
from datetime import timedelta
from typing import Any
from urllib.parse import parse_qsl, urlsplit

import msgspec
from msgspec.structs import replace
from starlette.responses import Response

from acemq.deck.access import Role, is_from_own_page
from acemq.deck.acts.single import ActForm, FormInput, check_words
from acemq.deck.addresses import address, packed, with_query
from acemq.deck.fields import FormFields, WrongField
from acemq.deck.problems import Trouble, trouble_of
from acemq.deck.responses import redirect
from acemq.deck.visit import Visit
from acemq.ops.base.bulk import MAX_ITEMS, BulkResult, BulkScope, Pace, Preview
from acemq.ops.base.wording import counted
from acemq.ops.jobs.jobs import SKIP_REASONS
from acemq.ops.messages import bulk_messages
from acemq.ops.messages.dead_letters import force_warning

SLICE = timedelta(seconds=10)
PER_CALL = timedelta(seconds=5)
"""Time limit of one call. With the slice and the audit record, a request ends within 20 s."""
MAX_REDIRECT_BYTES = 2_000
"""By default, nginx answers 502 if the headers of a response have more than 4 KiB."""

FORCE = FormInput("force", "Force it: I have checked that this work is still wanted", "tick")

REASONS = {
    **SKIP_REASONS,
    **bulk_messages.SKIP_REASONS,
    "gone": "no longer there, or changed since the preview",
    "needs_inspection": "the work may be half done; check its effects, then requeue with “inspected”",
    "missing_target": "the queue that they failed in is gone",
    "needs_force": "the work may be done or cancelled; check that, then force the replay, or purge them",
    "not_retired": "no longer retired",
}


class BulkAct(msgspec.Struct, frozen=True, kw_only=True):
    verb: str
    done: str
    thing: str
    lead: str
    role: Role = "operate"
    selected_by: tuple[str, ...]
    """Fields of the filter. Ticked rows come as `id`."""
    inputs: Sequence[FormInput] = ()
    more: str = "More match: repeat the action for them"
    """Shown if the preview has stopped at its limit."""
    reads_queue: bool = False
    """Whether it takes the filters `where`, and may pass many other messages before it reaches its own."""
    preview: Callable[[Visit], Awaitable[Preview[Any]]]
    run: Callable[[Visit, BulkScope, Pace], Awaitable[BulkResult]]
    back: Callable[[FormFields], str]

    def selection(self, fields: FormFields) -> dict[str, object]:
        given = {name: fields.given[name] for name in self.selected_by if name in fields.given}
        where = list(fields.where()) if self.reads_queue or "where" in self.selected_by else []
        return {**given, "where": where, "id": [packed(each) for each in fields.ids()]}


class SoFar(msgspec.Struct, frozen=True):
    """The number of the preview, and what the slices have done with it."""

    asked: int
    scope: BulkScope
    """The scope of the next slice."""
    skipped: Counter[str]

    @classmethod
    def read(cls, fields: FormFields) -> SoFar:
        asked, affected = (fields.number(name, 0, MAX_ITEMS) or 0 for name in ("most", "affected"))
        skipped = +Counter({name: fields.number(name, 0, MAX_ITEMS) or 0 for name in REASONS})
        if (before := fields.time("before")) is None:
            raise WrongField("before", "This form lacks the time of its preview. Begin with the preview.")
        left = asked - affected - skipped.total()
        return cls(asked, BulkScope(most=left, before=before, after=fields.cursor(), affected=affected), skipped)

    def after(self, result: BulkResult) -> SoFar:
        return SoFar(self.asked, self.scope.rest(result), self.skipped + Counter(result.skipped))

    def as_fields(self) -> dict[str, object]:
        scope = self.scope
        numbers = {"affected": scope.affected or None, **self.skipped}
        return {"most": self.asked, "before": scope.before, "after": scope.after, **numbers}


async def show_preview(name: str, act: BulkAct, visit: Visit, trouble: Trouble | None = None) -> Response:
    preview = await act.preview(visit)
    selection = act.selection(visit.fields)
    most = preview.scope.most
    if preview.ids:
        selection["id"] = [packed(each) for each in preview.ids]
    scope = {"most": most, "before": preview.scope.before, "more": 1 if preview.more else None}
    none = f"No {act.thing} matches among those that were read" if preview.more else f"No {act.thing} matches"
    form = ActForm(
        heading=f"{act.verb.capitalize()} {counted(most, act.thing)}" if most else none,
        lead=act.lead,
        button=f"{act.verb.capitalize()} {most}",
        to=address("acts", name, **selection, **visit.fields.only("explain"), **scope),
        back=visit.tree or act.back(visit.fields),
        inputs=[*act.inputs, FORCE] if preview.needs_force else act.inputs,
        words=preview.words,
        warning=force_warning(preview.needs_force) or preview.left_out,
    )
    status = trouble.status if trouble else 200
    return visit.page(
        "act.html", status, form=form, trouble=trouble, preview=preview, selection=selection, more=act.more
    )


async def carry_out(name: str, act: BulkAct, visit: Visit) -> Response:
    """Work on one slice. Its numbers are reported also if it is interrupted."""
    so_far = SoFar.read(visit.fields)
    trouble = None
    result = BulkResult(asked=so_far.scope.most)

    def progress(newest: BulkResult) -> None:
        nonlocal result
        result = newest

    try:
        check_words(visit, f"{act.verb} {so_far.asked}")
        if so_far.scope.most:
            async with asyncio.timeout(None if act.reads_queue else (SLICE + PER_CALL).total_seconds()):
                result = await act.run(visit, so_far.scope, Pace(per_call=PER_CALL, within=SLICE, progress=progress))
    except asyncio.CancelledError:
        if not visit.stop.is_set():
            raise
    except Exception as error:
        trouble = trouble_of(error, PER_CALL.total_seconds())
        if trouble.status != 503 and so_far.asked == result.left:
            return await show_preview(name, act, visit, trouble)
    finally:
        visit.readings.forget()
    ended = {
        "doubt": result.in_doubt or None,
        "error": trouble and trouble.reason,
        "goes_on": 1 if trouble is None and not visit.stop.is_set() and 0 < result.left < result.asked else None,
    }
    rest = replace(visit, fields=visit.fields.without_ids(result.references))
    return await _lead_to_result(name, act, rest, so_far.after(result), ended)


async def _lead_to_result(
    name: str, act: BulkAct, visit: Visit, so_far: SoFar, ended: Mapping[str, object]
) -> Response:
    """Redirect to the result, so that a reload repeats nothing. If its address is too long for that, show it here."""
    fields = visit.fields
    if not (so_far.scope.most or fields.text("more")):  # Only a further slice needs the ticked rows.
        fields = FormFields(pair for pair in fields.pairs if pair[0] != "id")
    to = _address(act, fields, so_far, name, "result", **ended)
    if len(to) <= MAX_REDIRECT_BYTES:
        return redirect(visit.request, to)
    query = parse_qsl(urlsplit(to).query, keep_blank_values=True)
    return await show_result(name, act, replace(visit, fields=FormFields(query)))


async def show_result(name: str, act: BulkAct, visit: Visit) -> Response:
    fields = visit.fields
    if not is_from_own_page(visit.request):  # a link must not offer an act without its preview
        return redirect(visit.request, act.back(fields))
    so_far = SoFar.read(fields)
    return visit.page(
        "result.html",
        act=act,
        so_far=so_far,
        reasons=REASONS,
        in_doubt=fields.number("doubt"),
        error=fields.text("error"),
        goes_on=fields.text("goes_on"),
        rest=with_query(_address(act, fields, so_far, name), {"confirm": f"{act.verb} {so_far.asked}"}),
        again=address("acts", name, **act.selection(fields)) if fields.text("more") else None,
        back=act.back(fields),
    )


def _address(act: BulkAct, fields: FormFields, so_far: SoFar, *path: str, **further: object) -> str:
    inputs = fields.only("more", "explain", FORCE.name, *(each.name for each in act.inputs))
    return address("acts", *path, **act.selection(fields), **inputs, **so_far.as_fields(), **further)
