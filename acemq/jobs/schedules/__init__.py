"""Schedules: jobs that workers enqueue by a CRON expression."""
