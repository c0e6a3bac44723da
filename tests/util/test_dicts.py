"""A bounded dictionary loses its oldest entries."""

import pytest

from acemq._util.dicts import drop_oldest


@pytest.mark.parametrize(("keep", "left"), [(4, "cab"), (3, "cab"), (1, "b"), (0, "")])
def test_the_entries_that_were_inserted_last_are_kept(keep, left):
    entries = dict.fromkeys("cab")
    drop_oldest(entries, keep=keep)
    assert list(entries) == list(left)
