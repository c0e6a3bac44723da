"""The attention list: what is wrong with a broker, a job store and an outbox, and the next step for each entry.

overview.py   reads the sources, and sorts the entries      entries.py   the values
broker.py, jobs.py, sagas.py, schedules.py, outbox.py       the entries of each source
progress.py                                                 work in a broker that does not advance
health.py                                                   what else the processes report
services.py                                                 one list for several services
"""
