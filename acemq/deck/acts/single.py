"""An act on one thing: its form, and how it is carried out."""

import secrets
from collections.abc import Awaitable, Callable, Mapping, Sequence
from hashlib import blake2b
from typing import Literal, NamedTuple

import msgspec
from starlette.exceptions import HTTPException
from starlette.responses import Response

from acemq.control.messages import HaltStatus
from acemq.deck.access import Role
from acemq.deck.addresses import with_query
from acemq.deck.fields import FormFields, WrongField
from acemq.deck.problems import Trouble, trouble_of
from acemq.deck.responses import redirect
from acemq.deck.visit import Visit
from acemq.jobs import TimelineEntry
from acemq.ops.jobs.workflows import Fold
from acemq.ops.processes.stopped_messages import StoppedBody


class FormInput(msgspec.Struct, frozen=True):
    name: str
    label: str
    kind: Literal["text", "number", "json", "tick", "choice"] = "text"
    value: object = ""
    """The value that is shown until the operator has given one."""
    hint: str = ""
    choices: Mapping[str, str] = {}
    """Labels by value."""


class ActForm(msgspec.Struct, frozen=True, kw_only=True):
    heading: str
    lead: str
    button: str
    to: str
    """Address of the act, with the fields that name its target."""
    back: str
    name: str | None = None
    """The name of the page. Default: the text of the button."""
    job: str | None = None
    """The id of the job that the act changes."""
    inputs: Sequence[FormInput] = ()
    words: str | None = None
    """The words that the operator types to confirm."""
    timeline: Sequence[TimelineEntry | Fold] = ()
    """Entries of a workflow that the operator is to see first."""
    stop: HaltStatus | None = None
    """The held or halted message that the operator is to see first."""
    body: StoppedBody = StoppedBody()
    """The body of that message."""
    warning: str | None = None
    """A risk of this act that its lead does not name."""
    present: PresentValue | None = None
    """The value that the first input replaces."""


class SingleAct(msgspec.Struct, frozen=True):
    run: Callable[[Visit], Awaitable[Response]]
    form: Callable[[Visit], Awaitable[ActForm]] | None = None
    """`None`: a button is enough."""
    role: Role = "operate"
    reads_queue: bool = False
    """Whether it may pass many other messages before it reaches its own."""
    creates: bool = False
    """Whether its form has an id in the field `form`, by which the act knows a form that is sent again."""


def request_id_of(fields: FormFields) -> str | None:
    """Return the id of a form's request. An operator who goes back to a form and changes it wants another job."""
    if not fields.text("form"):
        return None
    return f"deck-{blake2b(ascii(sorted(fields.given.items())).encode(), digest_size=16).hexdigest()}"


async def ask(act: SingleAct, visit: Visit, trouble: Trouble | None = None) -> Response:
    assert act.form is not None
    if act.creates and trouble is None and not visit.fields.text("form"):
        # In the address, the id also outlasts a reload and the browser's Back.
        return redirect(visit.request, visit.here(form=secrets.token_hex(8)))
    form = await act.form(visit)
    if (present := form.present) is not None:
        form = msgspec.structs.replace(form, to=with_query(form.to, {present.field: present.seen or present.version}))
        if present.seen is None and trouble is None:
            # Back loads the page again, and restores the typed text. Only the address keeps the version of that text.
            return redirect(visit.request, form.to)
    return visit.page("act.html", trouble.status if trouble else 200, form=form, trouble=trouble, preview=None)


async def carry_out(act: SingleAct, visit: Visit) -> Response:
    try:
        return await act.run(visit)
    except Exception as error:
        trouble = trouble_of(error)
        if act.form is None or trouble.status == 503:
            raise
        return await ask(act, visit, trouble)
    finally:
        visit.readings.forget()


def check_words(visit: Visit, words: str) -> None:
    if (visit.fields.text("confirm") or "").split() != words.split():
        raise WrongField("confirm", "These are not the words that confirm it. Nothing was changed.")


class PresentValue(NamedTuple):
    """The value that a form would replace. It keeps the form from overwriting one that its operator has not seen.

    The address of the form has the version that it has shown, and keeps it through errors and the browser's Back. If
    the value has changed since, the page shows the present one with a box. A tick in that box sends the present
    version, which overrides the address.
    """

    text: str
    version: str
    field: str
    """The field that carries the version."""
    seen: str | None
    """The version that the form has shown. `None`: the form is opened now."""

    @property
    def is_unseen(self) -> bool:
        return self.seen not in (None, self.version)

    def check_seen(self) -> None:
        if self.is_unseen:
            raise HTTPException(409, "This has changed since you opened the form. Nothing was saved.")
