"""The figures of a bad day, and what the manual shows of the stored days."""

import msgspec

from benches.page import table
from tests.soak.results import STORED, file_stem
from tests.support.bad_day import Figure

STORED_DAYS = STORED / "bad-day"


class DayResult(msgspec.Struct, frozen=True, kw_only=True):
    broker: str
    database: str
    seed: int
    date: str
    commit: str
    cpus: int
    seconds: float
    outage_seconds: float
    rate: float
    events: list[str]
    payments: int
    workflows: int
    figures: list[Figure]
    caveats: dict[str, str] = {}
    """By the name of a figure: what it leaves out on this broker, and why."""

    @property
    def failures(self):
        return [str(figure) for figure in self.figures if not figure.holds]

    def worst(self, name):
        values = [figure.value for figure in self.figures if figure.name == name]
        mark = " †" if name in self.caveats else ""
        return f"{round(max(values), 1):g}{mark}" if values else "–"

    def store(self, folder=STORED_DAYS):
        """Replace the stored day of this broker."""
        folder.mkdir(exist_ok=True)
        path = folder / f"{file_stem(self.broker)}.json"
        path.write_bytes(msgspec.json.format(msgspec.json.encode(self), indent=2) + b"\n")

    def __str__(self):
        return "\n".join([_table([self]), *([f"FAILED: {each}" for each in self.failures] or ["passed"])])


def stored_days_table(folder=STORED_DAYS):
    return _table(stored_days(folder))


def stored_days(folder=STORED_DAYS):
    days = [msgspec.json.decode(path.read_bytes(), type=DayResult) for path in sorted(folder.glob("*.json"))]
    if not days:
        raise ValueError('no bad day is stored; run make soak ARGS="--bad-day --store"')
    return days


def _table(days):
    """Show each day's size, longest standstills and final checks, and any figure with a caveat or above its bound."""
    sizes = {
        "minutes": lambda day: day.seconds / 60,
        "long outages, s": lambda day: day.outage_seconds,
        "events, each followed by a kill": lambda day: len(day.events),
        "payments": lambda day: day.payments,
        "workflows": lambda day: day.workflows,
    }
    rows = [(name, "", *(f"{size(day):,.0f}" for day in days)) for name, size in sizes.items()]
    shown = {(figure.name, figure.bound) for day in days for figure in day.figures if _is_shown(figure, day)}
    for name, bound in sorted(shown, key=lambda row: (row[1] == 0, row[0])):
        rows.append((name, f"{bound:g}", *(day.worst(name) for day in days)))
    caveats = [f"† {text}" for day in days for text in day.caveats.values()]
    return "\n\n".join([table(("", "bound", *(day.broker for day in days)), rows), *caveats])


def _is_final_check(figure):
    return figure.bound == 0 and ":" not in figure.name


def _is_shown(figure, day):
    is_wait = any(words in figure.name for words in ("standstill", "wait of", "after the next one"))
    return is_wait or _is_final_check(figure) or figure.name in day.caveats or not figure.holds
