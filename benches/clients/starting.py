"""Starts the worker of acemq or Celery by its command, on a broker in memory. It stops when it is ready."""

import os
import signal
import sys
from typing import Any

lazy import celery
lazy import celery.signals

lazy import acemq
lazy import acemq.cli


def _stop(**_: object) -> None:
    os.kill(os.getpid(), signal.SIGTERM)


def _acemq_app() -> Any:
    app = acemq.App("memory://", name="bench")
    app.declare(acemq.Topology().queue("orders"))

    @app.consume("orders", str)
    async def handle(order: str) -> None:
        _stop()

    @app.on_start
    async def send(mq: acemq.AceMQ) -> None:
        await mq.send("orders", "the first")

    return app


if __name__ == "__main__":
    if sys.argv[1] == "acemq":
        app = _acemq_app()
        sys.argv[1:] = ["run", "__main__:app"]
        acemq.cli.main()
    else:
        celery.signals.worker_ready.connect(_stop)
        celery.Celery(broker="memory://").worker_main(["worker", "--pool", "solo", "--without-mingle"])
