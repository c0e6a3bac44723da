"""Jobs and schedules in Django's admin. For another `AdminSite`: `site.register(Job, JobAdmin)`.

jobs.py         the list and the page of jobs
schedules.py    those of schedules, with their form
store_admin.py  what both share, such as filters and paging
"""

from django.contrib.admin import site

from acemq.contrib.django.admin.jobs import JobAdmin
from acemq.contrib.django.admin.schedules import ScheduleAdmin
from acemq.contrib.django.models import Job, Schedule

__all__ = ["Job", "JobAdmin", "Schedule", "ScheduleAdmin"]

for _model, _admin in ((Job, JobAdmin), (Schedule, ScheduleAdmin)):
    if site.is_registered(_model):  # An earlier app may have registered all models.
        site.unregister(_model)
    site.register(_model, _admin)
