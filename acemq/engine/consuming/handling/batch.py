"""`Batch`: the messages that a handler gets at once, with the types of such handlers."""

from collections.abc import Awaitable, Callable, Iterable, Sequence
from typing import Any, Protocol, overload

from acemq.core.ack import Ack, Verdict
from acemq.core.message import HandlerResult, Message, Takes
from acemq.errors import ClosedError, ConfigurationError


class Batch[T](Sequence[Message[T]]):
    """Messages for one call of a handler: at least one, at most `most`, in the order of the queue."""

    def __init__(self, messages: Sequence[Message[T]]) -> None:
        self._messages = tuple(messages)
        self._outcomes_of: dict[Message[Any], Ack] = {}
        self._over = False
        self._has_dependencies = False

    def settle(self, message: Message[Any], outcome: Ack) -> None:
        """Set the outcome of one message. It is applied when the handler ends.

        Raises `ClosedError` if the message has an outcome already, or the handler has ended.
        """
        if not isinstance(outcome, Ack):  # pyright: ignore[reportUnnecessaryIsInstance]
            raise ConfigurationError(f"outcome={outcome!r} must be an Ack, for example Ack.reject('why')")
        if not any(message is each for each in self._messages):
            raise ConfigurationError(f"{message!r} is not in this batch; settle messages of the batch only")
        if self._over:
            raise ClosedError(f"the handler of message {message.id} has ended; settle its messages before it returns")
        if message in self._outcomes_of:
            raise ClosedError(f"message {message.id} already has an outcome; settle each message once")
        self._outcomes_of[message] = outcome

    def end(self, answer: object) -> Iterable[tuple[Message[T], object]]:
        """Return the outcome of each message. `answer`: outcome of messages that have none of their own."""
        self._over = True
        if self._has_dependencies and not (answer is None or _accepts(answer)):
            # Their transaction is rolled back, and with it the work of the messages that were accepted.
            self._outcomes_of = {each: own for each, own in self._outcomes_of.items() if not _accepts(own)}
        return ((message, self._outcomes_of.get(message, answer)) for message in self._messages)

    @overload
    def __getitem__(self, index: int) -> Message[T]: ...
    @overload
    def __getitem__(self, index: slice) -> Sequence[Message[T]]: ...
    def __getitem__(self, index: int | slice) -> Message[T] | Sequence[Message[T]]:
        return self._messages[index]

    def __len__(self) -> int:
        return len(self._messages)

    def __repr__(self) -> str:
        return f"<Batch of {len(self._messages)} of {self._messages[0].queue}>" if self._messages else "<Batch of 0>"


def _accepts(answer: object) -> bool:
    return isinstance(answer, Ack) and answer.verdict is Verdict.ACCEPT


def with_dependencies(given: Any) -> Any:
    """Tell a batch that its handler has dependencies, which commit for all its messages or for none."""
    if given.__class__ is Batch:
        given._has_dependencies = True
    return given


type BatchHandler[T] = Callable[[Batch[T]], Awaitable[Ack | None] | Ack | None]
"""Type alias: a function from `Batch[T]` to `Ack` or `None`, `async` or not. `consume_batches()` calls it."""
type BatchFunction[T] = BatchHandler[T] | Takes[Batch[T], ..., HandlerResult] | Takes[list[T], ..., HandlerResult]
"""Type alias: a `BatchHandler[T]`, or a function that takes a list of payloads, or one of these with dependencies."""


class BatchDecorator[T](Protocol):
    """Registers a handler of batches of `T`, and returns the function itself."""

    @overload
    def __call__[**P, A: HandlerResult](self, handler: Takes[Batch[T], P, A], /) -> Callable[P, A]: ...
    @overload
    def __call__[**P, A: HandlerResult](self, handler: Takes[list[T], P, A], /) -> Callable[P, A]: ...
