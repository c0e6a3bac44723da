"""The `App` of the project as the commands load it. Each entry of `TASKS` is an attribute of this module."""

from acemq.app import App, program_of
from acemq.contrib.django.messages import settings_options, settings_url
from acemq.contrib.django.project import project_of
from acemq.contrib.django.service import named_app
from acemq.jobs.jobs import tasks_of


def __getattr__(backend: str) -> App:
    if backend.startswith("_"):
        raise AttributeError(backend)
    return app_with_tasks(backend)


def app_with_tasks(backend: str) -> App:
    """Let the `App` work on all queues of the backend that it does not name itself. Safe to repeat."""
    app = named_app() or App(**settings_options())
    program = program_of(app)
    program.url = program.url or settings_url()
    project = project_of(backend)
    project.import_tasks()
    named = {queue for each in program.named_work if each.jobs is project.jobs for queue in each.queues}
    queues = [queue for queue in project.queues() if queue not in named]
    if queues and program.works_on_tasks and tasks_of(project.jobs):
        app.work(project.jobs, *queues)
    return app
