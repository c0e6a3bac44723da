"""A class name has one meaning in the whole package."""

import ast
from collections import defaultdict
from pathlib import Path

import pytest

import acemq
from acemq import transport

ROLES = {
    "Command": ("contrib/django/management/commands/",),  # Django requires the name
    "DeliveryHandle": ("transports/",),
    "Reconnector": ("transports/",),
    "Subqueue": ("jobs/stores/",),
    "Subscription": ("core/transport.py", "transports/"),
}
"""Roles for which each transport or store has a class of its own, and where those classes may be."""


@pytest.mark.full
@pytest.mark.ci
def test_no_two_classes_share_a_name_unless_they_have_the_same_role():
    package, files = Path(acemq.__file__).parent, defaultdict(list)
    for path in package.rglob("*.py"):
        for node in ast.parse(path.read_bytes()).body:
            if isinstance(node, ast.ClassDef):
                files[node.name].append(path.relative_to(package).as_posix())
    doubled = {name: paths for name, paths in files.items() if len(paths) > 1}

    assert doubled.keys() == ROLES.keys()
    for name, paths in doubled.items():
        assert all(path.startswith(ROLES[name]) for path in paths), paths


def test_the_exported_optional_parts_of_a_transport_work_with_isinstance():
    exported = [getattr(transport, name) for name in transport.__all__]
    optional = [each for each in exported if isinstance(each, type) and (each.__doc__ or "").startswith("Optional")]
    assert transport.FindsRisks in optional
    assert not isinstance(object(), tuple(optional))
