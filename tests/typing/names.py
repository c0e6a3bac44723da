"""Both checkers refuse a misspelt name, and know the types of names that are loaded later."""

from typing import assert_type

import acemq
from acemq import Topologie as Topologie  # type: ignore[attr-defined]  # pyright: ignore[reportAttributeAccessIssue, reportUnknownVariableType]
from acemq.contrib import django


def misspelt() -> None:
    acemq.conect()  # type: ignore[attr-defined]  # pyright: ignore[reportAttributeAccessIssue, reportUnknownMemberType]
    django.enqeue()  # type: ignore[attr-defined]  # pyright: ignore[reportAttributeAccessIssue, reportUnknownMemberType]


def submodules() -> None:
    assert_type(acemq.errors.FatalError(), acemq.FatalError)
    assert_type(acemq.transport.Topology(), acemq.Topology)
