"""Logins that are cancelled, or whose connection ends at once."""

import pytest

import acemq


@pytest.mark.full
async def test_a_pool_that_loses_its_new_connection_too_has_failed_transiently(mariadb_url, monkeypatch):
    store = acemq.DbJobStore(mariadb_url, create_schema=True)
    await store.open()
    try:
        monkeypatch.setattr("acemq._drivers.sql.engines.is_ended_by_server", lambda connection: True)
        with pytest.raises(acemq.StoreUnavailableError) as raised:
            await store.get("any")
        assert raised.value.transient
    finally:
        await store.close()
