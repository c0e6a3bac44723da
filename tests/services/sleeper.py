"""A server that only sleeps, for the tests of what all servers share."""

from tests.services import LocalServer


class Sleeper(LocalServer):
    """The least of all servers."""

    def __init__(self, command: str = "echo asleep; sleep 60") -> None:
        super().__init__()
        self.command = command

    @property
    def url(self) -> str:
        return "sleep://"

    def _command(self) -> list[str]:
        return ["sh", "-c", self.command]

    def _answers(self) -> bool:
        return "asleep" in (self.home / "output").read_text()
