"""CRON expressions, and their occurrences in a time zone."""

from acemq.cron.occurrences import Cron

__all__ = ["Cron"]
