"""Replay, correction and purge of dead-lettered and parked messages."""

from contextlib import suppress
from functools import partial
from typing import Literal
from urllib.parse import unquote

from msgspec.structs import replace
from starlette.exceptions import HTTPException
from starlette.responses import Response

from acemq.core.envelope import replayed_at
from acemq.deck.acts.bulk import FORCE, BulkAct
from acemq.deck.acts.single import ActForm, FormInput, PresentValue, SingleAct
from acemq.deck.addresses import address, packed
from acemq.deck.fields import FormFields, WrongField, blaming
from acemq.deck.formats import cut, cut_error, sentence
from acemq.deck.kept_looks import kept_looks, known_depth
from acemq.deck.views.dead import check_answer
from acemq.deck.visit import Visit
from acemq.engine.connection import runtime_of
from acemq.errors import ConfigurationError
from acemq.ops.base.bulk import BulkResult, BulkScope, Pace, Preview
from acemq.ops.corrections import Correction
from acemq.ops.messages import bulk_messages
from acemq.ops.messages.bodies import unknown_fields_text
from acemq.ops.messages.bulk_messages import MessageSelection
from acemq.ops.messages.dead_letters import DeadLetter
from acemq.ops.messages.excerpts import MAX_BODY_BYTES, format_body
from acemq.ops.messages.references import fingerprint_in, id_in

_UNCHECKED = "This Deck does not have the handler, so it cannot check the fields. That of the handler's service can."
_UNCHECKED_TICK = FormInput("unchecked", "Delete the original, although the new body is not checked", "tick")
_UNREAD = (
    "A preview counts up to 10,000 messages that no other process is reading. Those behind them stay, and may match"
)


def _selection(fields: FormFields) -> MessageSelection:
    where = fields.where()
    ids = fields.ids()
    if not (where or ids or fields.text("all")):
        raise HTTPException(400, "No message is selected. Go back, and tick at least one row.")
    return MessageSelection(fields.required("source"), where, ids)


async def _preview(verb: Literal["purge", "replay"], visit: Visit) -> Preview[DeadLetter]:
    selection = _selection(visit.fields)
    await check_answer(visit, selection.source)
    async with visit.readings.turn("fetch"):
        known = known_depth(visit, selection.source)
        preview = await bulk_messages.preview(await visit.mq(), verb, selection, known=known)
    if not selection.ids:  # The references of ticked rows travel in the address.
        kept_looks(visit).previews[selection, preview.scope.before] = preview.scope.covered
    return preview


async def _act(verb: Literal["purge", "replay"], visit: Visit, scope: BulkScope, pace: Pace) -> BulkResult:
    selection = _selection(visit.fields)
    rate = visit.fields.number("rate", 1)
    force = bool(visit.fields.text(FORCE.name))
    scope = replace(scope, covered=kept_looks(visit).previews.get((selection, scope.before)))
    if verb == "purge" and scope.covered is None and visit.fields.text("more") and not selection.ids:
        raise HTTPException(
            409,
            "The preview has read only a part of the queue, and this process of the Deck does not know which. "
            "Confirm a new preview, or use `acemq dlq purge`.",
        )
    run = bulk_messages.purge if verb == "purge" else partial(bulk_messages.replay, rate=rate, force=force)
    await check_answer(visit, selection.source)
    async with visit.readings.turn("fetch"):  # messages that a view has fetched would not be reached
        # Clear the scans of all sources, as `ledger.dlq` stands for the dead-letter queues of its partitions.
        kept_looks(visit).scans.clear()
        return await run(await visit.mq(), selection, scope, by=visit.actor, pace=pace, jobs=visit.audit_jobs)


def _back(fields: FormFields) -> str:
    return address("dead", **fields.only("source"), where=list(fields.where()))


async def _correction(visit: Visit) -> Correction:
    """If the message of the form has failed again, return its successor, which the form then shows as a conflict."""
    source = visit.fields.required("source")
    name = unquote(visit.fields.required("id"))
    await check_answer(visit, source)
    find = partial(Correction.find, await visit.mq(), source, program=visit.sources.program)
    async with visit.readings.turn("fetch"):
        try:
            return await find(name)
        except ConfigurationError:
            if visit.fields.text("opened") and fingerprint_in(name):
                with suppress(ConfigurationError):
                    if _is_successor((other := await find(id_in(name))).message, visit.fields):
                        return other
            raise


def _is_successor(message: DeadLetter, fields: FormFields) -> bool:
    """Another message can have the same id. That of the form keeps its time of sending, and was replayed since."""
    opened, replayed = fields.time("opened"), replayed_at(message.headers)
    if opened is None or replayed is None or message.first_seen != fields.time("sent"):
        return False
    return replayed >= opened.replace(microsecond=0)  # The header may have whole seconds only.


async def _present_body(visit: Visit, correction: Correction) -> PresentValue:
    if len(text := await correction.body.as_json()) > MAX_BODY_BYTES:
        raise HTTPException(400, "The body is too large for this form. Use `acemq dlq correct`.")
    message = correction.message
    # A message without an id gets another one at each look, so only the fingerprints are compared.
    name = visit.fields.required("id")
    version = packed(message.reference)
    seen = version if fingerprint_in(name) in (None, fingerprint_in(message.reference)) else name
    return PresentValue(format_body(text), version, "id", seen if visit.fields.text("opened") else None)


async def _correct_form(visit: Visit) -> ActForm:
    source = visit.fields.required("source")
    correction = await _correction(visit)
    message = correction.message
    present = await _present_body(visit, correction)
    check = "It is checked against the handler's class." if correction.body.handler else _UNCHECKED
    inputs = [FormInput("body", "Body", "json", present.text, f"JSON. {check}")]
    if given := visit.fields.text("body"):
        with suppress(ConfigurationError):  # The page names this refusal.
            if await correction.body.unknown_fields(await correction.body.with_json(given.encode())):
                inputs.append(FormInput("unknown", "Keep the fields that the handler does not have", "tick"))
    if correction.body.handler is None:
        inputs.append(_UNCHECKED_TICK)
    if message.needs_force:
        inputs.append(FORCE)
    opened = visit.fields.time("opened") or runtime_of(await visit.mq()).clock.now()
    sent = message.first_seen and message.first_seen.isoformat()
    kept = "its id and headers" if message.forced_id is None else "its headers and a new id"
    return ActForm(
        heading=f"Correct {cut(message.id, 60)}",
        lead=f"The message returns to the queue that it failed in, with {kept}. Its present body is "
        f"deleted for good. The error was: {cut_error(message.error, 400) or 'not recorded'}",
        button="Correct and replay",
        to=address("acts", "correct-message", source=source, opened=opened.isoformat(), sent=sent),
        back=address("dead", source, message.reference),
        inputs=inputs,
        warning=message.force_warning,
        present=present,
    )


async def _correct(visit: Visit) -> Response:
    text = visit.fields.required("body")
    correction = await _correction(visit)
    (await _present_body(visit, correction)).check_seen()
    with blaming("body"):
        body = await correction.body.with_json(text.encode())
    if (unknown := await correction.body.unknown_fields(body)) and not visit.fields.text("unknown"):
        raise WrongField("body", f"{sentence(unknown_fields_text(unknown))} Nothing was changed.")
    if correction.body.handler is None and not visit.fields.text(_UNCHECKED_TICK.name):
        raise WrongField("body", f"{_UNCHECKED} To replace the original here, tick the box. Nothing was changed.")
    force = bool(visit.fields.text(FORCE.name))
    if correction.message.needs_force and not force:
        raise WrongField("body", "The work may be done or cancelled. To replay it, tick the box. Nothing was changed.")
    async with visit.readings.turn("fetch"):
        kept_looks(visit).scans.clear()
        queue = await correction.replay(body, by=visit.actor, jobs=visit.audit_jobs, force=force)
    renamed = f" with the new id {id}" if (id := correction.message.forced_id) else ""
    said = f"The message is corrected, and replayed into {queue}{renamed}. If it fails again, it comes back here."
    return visit.done(_back(visit.fields), said)


ACTS = {"correct-message": SingleAct(_correct, _correct_form, role="purge", reads_queue=True)}
BULK_ACTS = {
    "replay-messages": BulkAct(
        verb="replay",
        done="replayed",
        thing="message",
        lead="Each returns to the queue that it failed in, and starts at attempt 1. One that fails again comes back.",
        selected_by=("source", "all"),
        reads_queue=True,
        inputs=[FormInput("rate", "Messages per second", "number", hint="Empty: as fast as possible.")],
        more=_UNREAD,
        preview=partial(_preview, "replay"),
        run=partial(_act, "replay"),
        back=_back,
    ),
    "purge-messages": BulkAct(
        verb="purge",
        done="purged",
        thing="message",
        lead="They are deleted for good. The other messages keep their places.",
        role="purge",
        selected_by=("source", "all"),
        reads_queue=True,
        more=_UNREAD,
        preview=partial(_preview, "purge"),
        run=partial(_act, "purge"),
        back=_back,
    ),
}
