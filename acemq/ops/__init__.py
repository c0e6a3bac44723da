"""Questions and actions of an operator, as values. The command line and other surfaces only render them.

    queues.py        how many messages wait in each queue     dead_letters.py  dead-lettered and parked messages
    filters.py       which of these, as text                  replays.py       putting them back
    outbox.py        retired records of an outbox             apply_outcome.py what an interrupted `topology apply` did
    doctor.py        checks of a URL and its broker           capabilities.py  what a transport can do, as text
    jobs.py          jobs and their queues                    schedules.py     schedules of jobs
    bulk.py          previews and counts of bulk acts         audit.py         who has acted outside the job store
    bulk_jobs.py     acts on the jobs of a filter             bulk_messages.py previews and purges of messages
    tables.py        the tables of a program                  databases.py     URL and errors of a database
    control.py       status and acts of running processes     facts.py         what is shown of one message or job
    broker_survey.py processes and queues of a broker         worker_health.py the health of a process, over HTTP
    wording.py       parts of sentences                       sending.py       one message from a shell
    depths.py        counts of many queues at the same time   workflows.py     timelines and repeated steps
    bodies.py        a dead letter's codec and class          corrections.py   its replay with another body

`attention/` has the attention list, and `explain/` the events of one id. Both read the `Sources` of `sources.py`.

Nothing is cached here: each number comes from the broker or the store at the time of the call.
"""
