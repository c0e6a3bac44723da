"""The logging that a worker sets up for a program that has none."""

import logging

import pytest

from acemq.cli.logs import set_up_logging


@pytest.mark.parametrize("name", ["httpx", "httpx2"])
@pytest.mark.parametrize(("given", "is_logged"), [(logging.NOTSET, False), (logging.INFO, True)])
def test_the_urls_of_httpx_are_logged_only_if_the_program_asks(monkeypatch, capsys, caplog, name, given, is_logged):
    caplog.set_level(logging.WARNING)
    caplog.set_level(given, name)
    caplog.set_level(logging.NOTSET, "shop")
    with monkeypatch.context() as patch:
        patch.setattr(logging.root, "handlers", [])
        set_up_logging(None)
        logging.getLogger(name).info("GET https://pay.example/?key=hunter2")
        logging.getLogger("shop").info("charged https://pay.example/charges/ch_3NqY2eLkdIwHu7ix?key=17")
    logged = capsys.readouterr().err
    assert ("hunter2" in logged) == is_logged
    assert "ch_3NqY2eLkdIwHu7ix?key=17" in logged
