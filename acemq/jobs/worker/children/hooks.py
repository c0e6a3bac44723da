"""Hooks by which an integration, such as that for Django, prepares child processes."""

from collections.abc import Callable

HOOKS: list[tuple[Callable[..., object], tuple[object, ...]]] = []


def prepare_children(prepare: Callable[..., object], *args: object) -> None:
    """Call `prepare(*args)` in each new child process before it imports a task.

    It is pickled: give a function at the top level of a module, or a `partial` of one. Repeating a call adds nothing.
    """
    if (prepare, args) not in HOOKS:
        HOOKS.append((prepare, args))
