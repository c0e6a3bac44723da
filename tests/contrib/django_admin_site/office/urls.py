from django.contrib import admin
from django.urls import path

from acemq.contrib.django.admin import Schedule, ScheduleAdmin

other = admin.AdminSite(name="other")
other.register(Schedule, ScheduleAdmin)

urlpatterns = [path("admin/", admin.site.urls), path("other/", other.urls)]
