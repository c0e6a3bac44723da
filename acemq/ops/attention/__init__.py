"""The attention list: what is wrong with a broker, a job store and an outbox, and the next step for each entry.

overview.py                                   reads the sources of each service, and sorts the entries into one list
entries.py, remedies.py                       the values, and the ways out of a trouble
broker.py, jobs.py, schedules.py, outbox.py   the entries of each source
failing_jobs.py, stalled_jobs.py              jobs that keep failing, or whose waits do not fit the deployed code
"""
