"""The variable that turns the watch off. The command line checks it, and may lack SQLAlchemy."""

from acemq._util.urls import parse_bool, read_variable

_SWITCH = "ACEMQ_DATABASE_WATCH"


def is_switched_on() -> bool:
    return parse_bool(_SWITCH, read_variable(_SWITCH) or "true")
