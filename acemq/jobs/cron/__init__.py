"""CRON expressions, and their occurrences in a time zone."""

from acemq.jobs.cron.occurrences import Cron

__all__ = ["Cron"]
