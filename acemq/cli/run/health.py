"""The health checks of a worker over HTTP, from a thread: they are answered while a module or a handler computes."""

import json
import socket
import threading
from contextlib import suppress
from http import HTTPStatus
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from socketserver import TCPServer
from typing import Any

from acemq.cli.run.probes import Probes

REQUEST_SECONDS = 5.0
"""Longest wait for a request on an open connection."""

PREFIX = "/health/acemq"
"""Path of the same answers in a web application."""


class HealthServer:
    """Answers `/live`, `/ready` and `/health`, to the end of the process."""

    def __init__(self, host: str, port: int, probes: Probes) -> None:
        """An empty host stands for all addresses. Raises `OSError` if the port cannot be used."""
        questions = {"/live": probes.live, "/ready": probes.ready, "/health": probes.health, "": probes.health}

        class Handler(BaseHTTPRequestHandler):
            timeout = REQUEST_SECONDS

            def handle(self) -> None:
                with suppress(ConnectionError):  # load balancers end their checks with a reset
                    super().handle()

            def do_GET(self) -> None:
                ask = questions.get(self.path.partition("?")[0].removeprefix(PREFIX).rstrip("/"))
                if ask is None:
                    self.send_error(HTTPStatus.NOT_FOUND)
                    return
                is_well, facts = ask()
                body = json.dumps(facts).encode()
                self.send_response(HTTPStatus.OK if is_well else HTTPStatus.SERVICE_UNAVAILABLE)
                self.send_header("Content-Type", "application/json")
                self.send_header("Content-Length", str(len(body)))
                self.end_headers()
                if self.command != "HEAD":
                    self.wfile.write(body)

            do_HEAD = do_GET

            def log_message(self, format: str, *args: Any) -> None:
                """Log nothing: orchestrators ask every few seconds."""

        threading.Thread(target=_Server(host, port, Handler).serve_forever, name="acemq health", daemon=True).start()


class _Server(ThreadingHTTPServer):
    daemon_threads = True

    def __init__(self, host: str, port: int, handler: type[BaseHTTPRequestHandler]) -> None:
        is_ipv6 = ":" in host if host else socket.has_dualstack_ipv6()
        self.address_family = socket.AF_INET6 if is_ipv6 else socket.AF_INET
        super().__init__((host, port), handler)

    def server_bind(self) -> None:
        if self.address_family == socket.AF_INET6:
            self.socket.setsockopt(socket.IPPROTO_IPV6, socket.IPV6_V6ONLY, 0)  # Accept IPv4, too.
        TCPServer.server_bind(self)  # the one of HTTPServer asks the name server for this host, and waits for it
