"""A local web server with the flights of each day. It fails as often as it is told to."""

import threading
from collections import Counter
from collections.abc import Generator
from contextlib import contextmanager
from datetime import date
from http import HTTPStatus
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path

FLIGHTS = Path(__file__).parents[1] / "flights" / "data" / "flights-2013-01.csv"


@contextmanager
def flight_server(failures: Counter[date]) -> Generator[int]:
    """Serve `/2013-01-01` and so on, after so many failures for that day. Yields the port."""
    header, *lines = FLIGHTS.read_text().splitlines(keepends=True)

    class Flights(BaseHTTPRequestHandler):
        def do_GET(self) -> None:
            day = date.fromisoformat(self.path.removeprefix("/"))
            if failures[day]:
                failures[day] -= 1
                self.send_error(HTTPStatus.SERVICE_UNAVAILABLE)
                return
            of_day = [line for line in lines if line.startswith(f"{day.year},{day.month},{day.day},")]
            self.send_response(HTTPStatus.OK)
            self.end_headers()
            self.wfile.write("".join([header, *of_day]).encode())

        def log_message(self, format: str, *args: object) -> None:
            """The example prints its own log."""

    with HTTPServer(("127.0.0.1", 0), Flights) as server:
        threading.Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
        try:
            yield server.server_port
        finally:
            server.shutdown()
