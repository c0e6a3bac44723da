"""Takes the picture of the Deck's demo that the README shows: `python -m docs.deck_picture`. It needs `chromium`."""

import shutil
import subprocess
import sys
from pathlib import Path

from playwright.sync_api import sync_playwright

PICTURE = Path(__file__).parent / "assets" / "deck.png"
WIDTH = 1400
HEIGHT = 800
FONT = "Inter, system-ui"
"""Inter, where it is installed, is nearer to the system fonts of most readers than that of a Linux server."""


def main() -> None:
    command = [sys.executable, "-m", "acemq", "deck", "--demo", "--port", "0", "--by", "amy"]
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as deck:
        try:
            assert deck.stdout is not None
            link = next(line.strip() for line in deck.stdout if line.startswith("http"))
            with sync_playwright() as playwright:
                browser = playwright.chromium.launch(executable_path=shutil.which("chromium"))
                page = browser.new_page(
                    viewport={"width": WIDTH, "height": HEIGHT}, device_scale_factor=1.5, timezone_id="America/New_York"
                )
                page.goto(link)
                page.evaluate("font => document.documentElement.style.setProperty('--sans', font)", FONT)
                page.screenshot(path=PICTURE)
        finally:
            deck.terminate()


if __name__ == "__main__":
    main()
