"""A Deck on a free port for a real browser, and the check of its pages."""

import asyncio
import socket
from contextlib import asynccontextmanager

import uvicorn

from tests.support.waiting import until

FIND_PROBLEMS = """async () => [
    ...(await axe.run({resultTypes: ["violations"], rules: {"target-size": {enabled: true}}})).violations
        .map((each) => `${each.id}: ${each.nodes[0].html}`),
    ...(document.documentElement.scrollWidth > innerWidth ? ["it scrolls sideways"] : []),
]"""


@asynccontextmanager
async def serving(deck):
    """Yield its address."""
    server = uvicorn.Server(uvicorn.Config(deck, log_config=None, ws="none", lifespan="on"))
    with socket.create_server(("127.0.0.1", 0)) as listener:
        running = asyncio.create_task(server.serve([listener]))
        await until(lambda: server.started)
        try:
            yield f"http://127.0.0.1:{listener.getsockname()[1]}/"
        finally:
            server.should_exit = True
            await running
