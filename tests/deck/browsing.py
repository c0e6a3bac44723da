"""A real browser."""

import shutil

import pytest
from playwright.async_api import async_playwright, expect

from tests.support.lacking import CannotBeHad

PATIENT_MS = 60_000


@pytest.fixture(scope="module")
def chromium():
    if (path := shutil.which("chromium")) is None:
        raise CannotBeHad("chromium is not on the PATH", packages=["chromium"])
    return path


@pytest.fixture
async def browser(chromium):
    expect.set_options(timeout=PATIENT_MS)
    async with async_playwright() as playwright:
        quiet = ["--disable-background-networking", "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1"]
        frugal = ["--disable-gpu", "--disable-software-rasterizer", "--disable-smooth-scrolling"]
        yield (launched := await playwright.chromium.launch(executable_path=chromium, args=[*quiet, *frugal]))
        await launched.close()


async def new_page(browser, **options):
    page = await browser.new_page(**options)
    page.set_default_timeout(PATIENT_MS)
    return page
