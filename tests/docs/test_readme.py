"""The code of the README does what its text says."""

import re
import shutil
import subprocess
import sys
from datetime import timedelta

import pytest

from acemq.testing import MessageHarness
from benches.results import about, two_digits
from docs.release import REPOSITORY, ROOT, with_absolute_links
from tests.docs.markdown import FENCE, LINK, README, SNIPPETS, blocks
from tests.docs.reader import Reader
from tests.docs.readme_bank import booked, create_tables, run_the_bank
from tests.soak.results import STORED
from tests.support.waiting import until


def test_the_first_program_runs_as_it_is_pasted(tmp_path):
    program = next(text for language, text in blocks(README) if language == "python")
    ended = subprocess.run([sys.executable, "-c", program], cwd=tmp_path, capture_output=True, text=True, check=False)
    assert (ended.returncode, ended.stdout, ended.stderr) == (0, "receipt for ada\n", "")


@pytest.mark.full
def test_the_first_job_prints_its_result_with_the_commands_that_are_printed(tmp_path):
    shutil.copy(SNIPPETS / "readme/tasks.py", tmp_path)
    (command,) = re.findall(r"`(acemq jobs work [^`]+)`", README.read_text())
    ((program, printed),) = re.findall(r"`python (\S+)` then prints `(\w+)`", README.read_text())
    with subprocess.Popen([sys.executable, "-m", *command.split()], cwd=tmp_path) as worker:
        try:
            ended = subprocess.run([sys.executable, program], cwd=tmp_path, capture_output=True, text=True, check=False)
        finally:
            worker.terminate()
    assert (ended.returncode, ended.stdout, ended.stderr) == (0, f"{printed}\n", "")


@pytest.mark.full
async def test_the_commands_as_they_are_printed_make_the_bank_book_a_payment(tmp_path, monkeypatch):
    folder = "docs/snippets/readme"
    shutil.copytree(ROOT / folder, tmp_path / folder, ignore=shutil.ignore_patterns("*.db*"))
    page = README.read_text()
    _installation, commands = (text for language, text in blocks(README) if language == "sh")
    in_sentences = re.findall(r"`(acemq [^`]+)`", FENCE.sub("", page.partition("## A service")[2]))
    assert {line.split()[1] for line in in_sentences} == {"replay", "overview"}
    with Reader(tmp_path) as reader:
        for line in commands.splitlines():
            reader.type(line)
        reader.see(re.search(r"The worker prints `([^`]+)`", page)[1])
        monkeypatch.chdir(reader.folder)
        await until(lambda: booked() == [("ada", 500)])
        for line in in_sentences:
            reader.type(line)


@pytest.mark.parametrize(("runs", "test"), [(STORED, "soak test"), (STORED / "bad-day", "outage test")])
def test_the_limits_say_so_while_a_long_test_has_not_run_on_kafka(runs, test):
    limit = re.search(r"[^.]* not run on Kafka", README.read_text().partition("## Limits")[2])
    assert bool(limit and test in limit[0]) == (not any(runs.glob("kafka*.json")))


@pytest.fixture
def bank(snippet):
    return snippet("readme/bank.py")


@pytest.fixture
def done(snippet):
    return snippet("readme/models.py").done


@pytest.fixture
async def h(bank, snippet):
    await create_tables(bank, snippet("readme/models.py"))
    async with MessageHarness(bank.app) as harness:
        yield harness
    await bank.engine.dispose()


async def test_committed_payments_are_booked_in_order(h, bank):
    for cents in (500, -200, -300):
        await bank.pay(bank.Payment("ada", cents))
    await h.run_until_idle()
    assert booked() == [("ada", 500), ("ada", -200), ("ada", -300)]


async def test_a_duplicate_is_not_booked_again(h, bank):
    for _ in range(2):
        await bank.ledger.send(bank.Payment("ada", 500), message_id="p-1")
    await h.run_until_idle()
    assert booked() == [("ada", 500)]


async def test_a_payment_passes_the_steps_of_its_review(h, bank, done):
    await bank.review.send(bank.Payment("ada", 2_000_000))
    await h.run_until_idle()
    assert done == ["ada is risky"]


async def test_a_receipt_fails_five_times_and_is_sent_after_a_replay(h, bank, done, monkeypatch):
    with monkeypatch.context() as patch:
        patch.setattr(bank, "send_mail", None)
        await h.mq.send("receipts", bank.Payment("ada", 500))
        await h.run_until_idle(timedelta(minutes=1))
    assert len(h.handled(bank.Payment, queue="receipts")) == 5
    await bank.resend_receipts()
    await h.run_until_idle()
    assert done == ["mail to ada: You paid 500 cents."]


async def test_a_statement_is_sent_on_request_and_each_month(h, bank, done):
    await bank.send_statement.enqueue("bob")
    await h.advance(timedelta(days=2))  # the clock begins on the first of January
    assert done == ["mail to bob: Your statement is ready.", "mail to ada: Your statement is ready."]
    assert booked() == [("bob", -100), ("ada", -100)]


@pytest.mark.full
async def test_it_runs_on_redis(redis_url, snippet, monkeypatch):
    await run_the_bank(redis_url, snippet, monkeypatch)


@pytest.mark.full
async def test_it_runs_on_postgresql(postgres_url, snippet, monkeypatch):
    await run_the_bank(f"{postgres_url}?create_schema=true", snippet, monkeypatch)


@pytest.mark.full
async def test_it_runs_on_rabbitmq(rabbitmq, snippet, monkeypatch):
    rabbitmq.ctl("add_vhost", "readme")
    rabbitmq.ctl("set_permissions", "-p", "readme", "guest", ".*", ".*", ".*")
    await run_the_bank(f"{rabbitmq.url}/readme", snippet, monkeypatch)


def test_figures_have_two_significant_digits():
    assert [two_digits(each) for each in (0, 0.909, 2.04, 9.96, 14.6, 168_976)] == [
        "0.0", "0.91", "2.0", "10", "15", "170,000",
    ]  # fmt: skip
    assert [about(each) for each in (2, 300, 357)] == ["2", "300", "about 360"]


def test_on_the_page_of_the_package_all_links_lead_into_the_repository():
    page = with_absolute_links((ROOT / "README.md").read_text(), "https://git.example/team/acemq", "c0ffee")
    assert all(link.startswith("https://git.example/team/acemq/") for link in LINK.findall(page))
    assert "(https://git.example/team/acemq/raw/c0ffee/docs/assets/deck.png)" in page
    assert "[Jobs](https://git.example/team/acemq/blob/c0ffee/docs/jobs/guide.md)" in page


@pytest.mark.parametrize("end", ["", "/", ".git"])
def test_the_address_of_the_repository_may_be_that_of_a_clone(end):
    assert REPOSITORY.fullmatch(f"https://git.example/team/acemq{end}")[1] == "https://git.example/team/acemq"
