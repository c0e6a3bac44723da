"""Replacements of dependencies, for tests."""

from collections.abc import Callable, Generator, Mapping
from contextlib import contextmanager
from typing import Any

from acemq.errors import ConfigurationError

OVERRIDES: list[Mapping[Any, Callable[..., Any]]] = []
"""The mappings of all open blocks, the innermost last. No context variable: consumers may have started before."""


@contextmanager
def override_dependencies(replacements: Mapping[Any, Callable[..., Any]]) -> Generator[None]:
    """In this block, all handlers, steps and tasks of the process call a replacement instead of a dependency.

    The mapping is read at each run, so it can be the `dependency_overrides` of a FastAPI application.
    """
    if not isinstance(replacements, Mapping):  # pyright: ignore[reportUnnecessaryIsInstance]
        raise ConfigurationError(f"{replacements!r} must be a mapping, for example {{get_session: get_test_session}}")
    OVERRIDES.append(replacements)
    try:
        yield
    finally:
        del OVERRIDES[max(place for place, each in enumerate(OVERRIDES) if each is replacements)]


def replacement_of(dependency: Any) -> Any:
    """Return what replaces a dependency, or the dependency itself."""
    pairs = (pair for mapping in OVERRIDES[::-1] for pair in tuple(mapping.items()))
    return next((replacement for replaced, replacement in pairs if replaced == dependency), dependency)
