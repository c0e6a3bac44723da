"""`DbOffsetStore` on each database."""

import pytest

from acemq import ConfigurationError, DbOffsetStore, TopologyError


async def test_offsets_are_kept_by_reader_and_stream(place):
    view, other = DbOffsetStore(place.engine, "view"), DbOffsetStore(place.engine, "View")
    with pytest.raises(TopologyError, match="acemq tables create --only offsets"):
        await view.load("audit")
    await view.create()
    await other.create()
    await view.save("audit", 2**63 - 1)
    await view.save("Audit ü", -1)
    assert [await view.load("audit"), await view.load("Audit ü"), await other.load("audit")] == [2**63 - 1, -1, None]
    await view.save("audit", 3)
    assert await view.load("audit") == 3
    with pytest.raises(ConfigurationError, match="offset=-2"):
        await view.save("audit", -2)
