"""Greenlets of gevent enqueue into the store at a URL, before and after a fork. It prints the id of each job."""

from gevent import monkey

monkey.patch_all()

import os  # noqa: E402
import sys  # noqa: E402

import gevent  # noqa: E402

from acemq.jobs import Jobs  # noqa: E402

task = Jobs(sys.argv[1]).task("note")(lambda number: None)


def request(number):
    for _ in range(3):
        os.write(1, f"{task.enqueue_sync(number).id}\n".encode())


def serve():
    gevent.joinall([gevent.spawn(request, number) for number in range(20)], raise_error=True)


serve()
child = os.fork()
serve()
if child:
    sys.exit(os.waitstatus_to_exitcode(os.waitpid(child, 0)[1]))
