"""Tells a test run from the real program."""

import sys


def is_testing() -> bool:
    """Whether Django's test runner or pytest-django has set up its environment."""
    return hasattr(getattr(sys.modules.get("django.test.utils"), "_TestState", None), "saved_data")
