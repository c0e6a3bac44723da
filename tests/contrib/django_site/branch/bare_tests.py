"""A test that asks for no database, so that Django's runner replaces none."""

from unittest import TestCase

import pytest

from acemq import ConfigurationError
from acemq.contrib.django.testing import TaskHarness


class WithoutTestDatabase(TestCase):
    def test_the_harness_is_refused(self):
        with pytest.raises(ConfigurationError, match="is the real one"), TaskHarness() as harness:
            harness.run()
