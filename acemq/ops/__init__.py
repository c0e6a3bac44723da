"""Questions and actions of an operator, as values. The command line and other surfaces only render them.

    queues.py        how many messages wait in each queue     dead_letters.py  dead-lettered and parked messages
    filters.py       which of these, as text                  replays.py       putting them back
    outbox.py        retired records of an outbox             apply_outcome.py what an interrupted `topology apply` did
    doctor.py        checks of a URL and its broker           capabilities.py  what a transport can do, as text
    jobs.py          jobs and their queues                    schedules.py     schedules of jobs
    tables.py        the tables of a program                  databases.py     URL and errors of a database

Nothing is cached here: each number comes from the broker or the store at the time of the call.
"""
