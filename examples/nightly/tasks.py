"""The program: each night it downloads the flights of the day before, sums up each airport, and prints a report."""

from contextlib import closing
from dataclasses import dataclass
from datetime import date, timedelta
from http import HTTPStatus
from http.client import HTTPConnection
from pathlib import Path
from statistics import mean
from zoneinfo import ZoneInfo

from acemq import RetryPolicy
from acemq.jobs import JobContext, Jobs
from examples.flights.tables import known, read

NEW_YORK = ZoneInfo("America/New_York")
AIRPORTS = ("EWR", "JFK", "LGA")
DOWNLOAD_RETRY = RetryPolicy.delays(timedelta(minutes=5), timedelta(minutes=30))


@dataclass(frozen=True)
class AirportDay:
    airport: str
    flights: int
    cancelled: int
    minutes_late: float


def define_tasks(jobs: Jobs, port: int, folder: Path) -> None:
    @jobs.task("flights.download", retry=DOWNLOAD_RETRY, retry_after_crash=True)
    def download(day: date) -> None:  # without `async` it runs in a thread, so it may block
        with closing(HTTPConnection("127.0.0.1", port, timeout=10)) as server:
            server.request("GET", f"/{day}")
            with server.getresponse() as response:
                if response.status != HTTPStatus.OK:
                    raise ConnectionError(f"{response.status} {response.reason}")
                (folder / f"{day}.csv").write_bytes(response.read())

    @jobs.task("flights.sum-up", keep_result=timedelta(days=7), retry_after_crash=True)
    def sum_up(day: date, airport: str) -> AirportDay:
        rows = read(folder / f"{day}.csv", dict.fromkeys(("origin", "dep_time", "dep_delay"), str))
        flights = [row for row in rows if row["origin"] == airport]
        delays = [int(row["dep_delay"]) for row in flights if known(row["dep_time"])]
        return AirportDay(airport, len(flights), len(flights) - len(delays), mean(delays))

    @jobs.task("flights.report")
    async def report(job: JobContext, day: date) -> None:
        print(f"\n    {day}  flights  cancelled  mean delay")
        for each in (job.results[job_id] for job_id in job.after):
            print(f"    {each.airport:10}  {each.flights:7}  {each.cancelled:9}  {each.minutes_late:6.1f} min")
        print()

    @jobs.task("flights.plan")
    async def plan(job: JobContext) -> None:
        # The time of the occurrence, so that a late run still reports on the right day.
        day = job.scheduled_for.astimezone(NEW_YORK).date() - timedelta(days=1)
        await jobs.enqueue_many(
            [
                download.call(day),
                *(sum_up.options(after=[0]).call(day, airport) for airport in AIRPORTS),
                report.options(after=[1, 2, 3]).call(day),
            ]
        )

    jobs.schedule("nightly-report", "0 2 * * *", plan.call(), zone=NEW_YORK.key)
