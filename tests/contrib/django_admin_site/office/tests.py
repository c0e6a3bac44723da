import html
import re
from datetime import date, timedelta
from io import StringIO
from unittest.mock import patch

from django.apps import apps
from django.contrib import admin
from django.contrib.auth.models import Permission, User
from django.core.management import call_command
from django.core.management.sql import emit_post_migrate_signal
from django.db import OperationalError, connection
from django.test import Client, TestCase

from acemq.contrib.django import enqueue
from acemq.contrib.django.project import project_of
from acemq.contrib.django.testing import TaskHarness
from office.tasks import MARKUP, await_payment, echo, fail, log_in, report, sweep

JOBS, SCHEDULES = "/admin/acemq/job/", "/admin/acemq/schedule/"
PERMISSIONS = {
    *("view_job", "retry_job", "cancel_job"),
    *(f"{verb}_schedule" for verb in ("view", "add", "change", "delete", "run")),
}
NEW = {
    "name": "daily_1",
    "task": "office.tasks.echo",
    "args": '["hi"]',
    "kwargs": "",
    "cron": "0 3 * * *",
    "zone": "Europe/Paris",
    "enabled": "on",
    "misfire": "latest",
    "window": "1 00:00:00",
    "overlap": "skip",
}
DAILY = f"{SCHEDULES}daily_5F1/change/"


def run(work, backend="default"):
    return project_of(backend).run(work)


def work():
    with TaskHarness() as harness:
        harness.run()


def state(result):
    return run(lambda jobs: jobs.get(result.id)).state


def stored(name="daily_1"):
    return run(lambda jobs: jobs.schedules.get(name))


def text_of(response):
    """The text of the content and the messages, as a browser shows it."""
    main = response.content.decode().partition('id="content-start"')[2]
    return " ".join(html.unescape(re.sub(r"<[^>]*>", " ", main)).split())


class AdminCase(TestCase):
    def setUp(self):
        self.user = User.objects.create_user("amy", is_staff=True)
        self.client.force_login(self.user)
        self.allow(PERMISSIONS)

    def allow(self, names):
        self.user.user_permissions.set(Permission.objects.filter(codename__in=names))

    def read(self, address, **query):
        return text_of(self.client.get(address, query))

    def listed(self, address, **query):
        return [row.pk for row in self.client.get(address, query or None).context["cl"].result_list]

    def act(self, address, action, *keys):
        return text_of(self.client.post(address, {"action": action, "_selected_action": keys, "index": 0}, follow=True))

    def add(self, **fields):
        return text_of(self.client.post(f"{SCHEDULES}add/", NEW | fields, follow=True))

    def form_of(self, address):
        """The values that a browser would send."""
        return {each.name: each.value() for each in self.client.get(address).context["adminform"].form}

    def edit(self, address=DAILY, **fields):
        return text_of(self.client.post(address, self.form_of(address) | fields, follow=True))


class JobTests(AdminCase):
    def test_the_list_filters_and_finds_an_id_in_any_state(self):
        done, dead = echo.enqueue("a"), fail.enqueue("b")
        work()
        pending, mail = echo.enqueue("c"), fail.enqueue("d")
        assert self.listed(JOBS) == [mail.id, pending.id]
        assert self.listed(JOBS, state="succeeded") == self.listed(JOBS, q=f" {done.id} ") == [done.id]
        assert self.listed(JOBS, state="dead") == [dead.id]
        assert self.listed(JOBS, queue="mail") == [mail.id]
        assert self.listed(JOBS, task="office.tasks.echo") == [pending.id]
        assert self.listed(JOBS, state="running") == self.listed(JOBS, q=MARKUP) == self.listed(JOBS, task="?") == []

    def test_a_job_is_found_by_what_its_row_shows(self):
        wanted, _ = echo.enqueue("order 4711"), echo.enqueue("another")
        assert "order 4711" in self.read(JOBS)
        assert self.listed(JOBS, q="order 47") == self.listed(JOBS, q=f"…{wanted.id[-8:]}") == [wanted.id]

    def test_pages_follow_a_cursor_and_a_filter_begins_anew(self):
        ids = [echo.enqueue("a").id for _ in range(51)]
        first = self.client.get(JOBS, {"queue": "default"})
        assert "51 jobs" in text_of(first)
        assert "Select all 5" not in text_of(first)
        second = self.client.get(JOBS + first.context["cl"].next_page)
        assert [row.pk for row in second.context["cl"].result_list] == [min(ids)]
        assert not re.search(r'href="\?[^"]*after=|name="after"', second.content.decode())

    def test_a_wrong_address_leads_back_to_the_list(self):
        for query in ("state=x", "backend=x", "after=x", "after=0001-01-01T00:00%2B09:00~a", "colour=red"):
            self.assertRedirects(self.client.get(f"{JOBS}?{query}"), f"{JOBS}?e=1")
        for key in ("gone", "a%00b", "nowhere:1"):
            assert "There is no job" in text_of(self.client.get(f"{JOBS}{key}/change/", follow=True))

    def test_the_page_has_result_error_and_wait_with_markup_as_text(self):
        done, dead, waiting = echo.enqueue(MARKUP, 2), fail.enqueue(MARKUP), await_payment.enqueue()
        work()
        assert f'Result "{MARKUP * 2}"' in self.read(f"{JOBS}{done.id}/change/")
        assert self.read(f"{JOBS}{dead.id}/change/").count(f"ValueError: {MARKUP}") == 2
        assert MARKUP in self.read(JOBS, state="dead")
        assert "Waits for signal 'payment'" in self.read(f"{JOBS}{waiting.id}/change/")

    def test_the_page_has_the_progress(self):
        job = echo.enqueue("a")
        with connection.cursor() as cursor:
            cursor.execute("UPDATE acemq_jobs SET progress = 40, progress_note = %s", [MARKUP])
        assert f"Progress 40 % {MARKUP}" in self.read(f"{JOBS}{job.id}/change/")

    def test_redacted_arguments_are_hidden(self):
        page = self.client.get(f"{JOBS}{log_in.enqueue('bob', password='hunter2').id}/change/")
        self.assertContains(page, "bob")
        self.assertNotContains(page, "hunter2")

    def test_retry_and_cancel_name_the_user_in_the_audit_of_each_job(self):
        dead = [fail.enqueue("a"), fail.enqueue("b")]
        work()
        pending = echo.enqueue("c")
        said = self.act(JOBS, "retry", *(each.id for each in (*dead, pending)), "no id")
        assert "2 jobs requeued." in said
        assert "1 job skipped: not dead" in said
        said = self.act(f"{JOBS}{dead[0].id}/change/", "cancel")
        assert re.search("1 job cancelled.* requeue amy .* cancel amy", said)
        assert [state(each) for each in (*dead, pending)] == ["dead", "pending", "pending"]
        assert {(act.by, act.via) for act in run(lambda jobs: jobs.audit.page()).rows} == {("amy", "admin")}

    def test_a_job_whose_worker_was_lost_is_retried_only_after_inspection(self):
        lost = fail.enqueue("a")
        work()
        with connection.cursor() as cursor:
            cursor.execute("UPDATE acemq_jobs_dead SET reason = 'zombie'")
        assert "skipped: the work may be half done" in self.act(JOBS, "retry", lost.id)
        page = self.client.get(address := f"{JOBS}{lost.id}/change/")
        assert page.context["buttons"] == [("retry_inspected", "Retry after inspection")]
        assert "1 job requeued" in self.act(address, "retry_inspected")

    def test_each_backend_has_its_own_jobs(self):
        key, own = f"night:{sweep.enqueue().id}", enqueue(report, date(2027, 1, 1))
        assert (self.listed(JOBS), self.listed(JOBS, backend="night")) == ([own.id], [key])
        assert "1 job cancelled" in self.act(f"{JOBS}{key}/change/", "cancel")
        assert self.listed(JOBS, backend="night", state="dead") == [key]


class ScheduleTests(AdminCase):
    def test_an_added_schedule_runs_when_it_is_due_and_on_demand(self):
        assert "was added successfully" in self.add(kwargs='{"times": 2}')
        assert "1 schedule triggered" in self.act(SCHEDULES, "run", "daily_1")
        assert "has not ended" in self.act(DAILY, "run")
        with TaskHarness() as harness:
            harness.advance(timedelta(hours=24))
            results = [each for each in harness.enqueued(echo) if each.args == ["hi"]]
            assert {each.return_value for each in results} == {"hihi"}
            assert len(results) >= 2
        assert "edit amy saved: 0 3 * * *" in self.read(DAILY)

    def test_only_declared_tasks_are_offered_each_at_its_backend(self):
        form = self.client.get(f"{SCHEDULES}add/").context["adminform"].form
        of_django = [f"office.tasks.{name}" for name in ("await_payment", "echo", "fail", "log_in")]
        offered = [key for key, _ in form.fields["task"].choices]
        assert offered == ["", "office.report", *of_django, "night:office.tasks.sweep"]
        self.add(task="night:office.tasks.sweep", args="")
        assert (self.listed(SCHEDULES), self.listed(SCHEDULES, backend="night")) == ([], ["night:daily_1"])

    def test_wrong_input_is_refused_with_the_reason(self):
        for fields, reason in [
            ({"cron": "61 * * * *"}, "'61 * * * *'"),
            ({"cron": "0 0 30 2 *"}, "never due"),
            ({"zone": MARKUP}, MARKUP),
            ({"name": "a b"}, "letters, digits"),
            ({"task": "os.system"}, "not one of the available choices"),
            ({"task": "acemq.internal", "args": ""}, "not one of the available choices"),
            ({"args": ""}, "missing a required argument: 'text'"),
            ({"args": "{}"}, "Expected `array`"),
            ({"args": "[" * 100_000}, "Enter JSON"),
            ({"kwargs": '{"colour": 1}'}, "unexpected keyword argument 'colour'"),
            ({"task": "office.report", "args": '["soon"]'}, "do not fit task 'office.report'"),
            ({"misfire": "all"}, "would skip most jobs"),
            ({"window": "40 00:00:00"}, "at most 31 days"),
        ]:
            with self.subTest(reason):
                assert reason in self.add(**fields).partition("Please correct the error")[2]
                assert self.listed(SCHEDULES) == []

    def test_add_does_not_replace_a_schedule(self):
        self.add()
        assert "exists already" in self.add(cron="@hourly")
        assert "is declared in a program" in self.add(name="new-year")
        assert stored().cron == NEW["cron"]

    def test_an_edit_keeps_the_pause_and_the_options_that_the_form_lacks(self):
        call = report.options(queue="mail", priority=4, lock="l", timeout=5).call(date(2027, 1, 1))
        before = run(lambda jobs: jobs.schedules.save("daily_1", "@daily", call, by="code", tolerance=7))
        assert "1 schedule paused" in self.act(DAILY, "pause")
        assert "changed successfully" in self.edit(cron="@hourly")
        assert "changed successfully" in self.edit(kwargs='{"day": "2027-02-02"}')
        after = stored()
        assert (after.cron, after.enabled, after.call.payload) == ("@hourly", False, '{"day":"2027-02-02"}')
        for name in ("queue", "priority", "lock", "headers"):
            assert getattr(after.call, name) == getattr(before.call, name)
        assert after.tolerance == before.tolerance
        assert "1 schedule resumed" in self.act(SCHEDULES, "resume", "daily_1")

    def test_a_stale_edit_is_refused(self):
        self.add()
        form = self.form_of(DAILY)
        self.act(DAILY, "pause")
        for change in ({"cron": "@hourly"}, {"args": '["other"]'}):
            assert "was changed after revision 1" in text_of(self.client.post(DAILY, form | change))
        assert stored().revision == 2

    def test_redacted_arguments_stay_hidden_and_survive_an_edit(self):
        self.add(task="office.tasks.log_in", args='["bob"]', kwargs='{"password": "hunter2"}')
        self.assertNotContains(self.client.get(DAILY), "hunter2")
        assert "replace each •••" in self.edit(args='["eve"]')
        assert "changed successfully" in self.edit(cron="@hourly")
        assert "hunter2" in run(lambda jobs: jobs.store.schedule("daily_1")).call.payload

    def test_a_declared_schedule_keeps_its_call(self):
        work()
        assert "task" not in self.form_of(address := f"{SCHEDULES}new-year/change/")
        assert "changed successfully" in self.edit(address, cron="@hourly", args='["sad"]')
        assert (stored("new-year").cron, "happy" in stored("new-year").call.payload) == ("@hourly", True)

    def test_schedules_have_pages_a_search_and_a_delete(self):
        async def save(jobs):
            for number in range(51):
                await jobs.schedules.save(f"s{number:02}", "@daily", report.call(date(2027, 1, 1)), by="code")

        run(save)
        assert self.listed(SCHEDULES + self.client.get(SCHEDULES).context["cl"].next_page) == ["s50"]
        assert "Are you sure" in self.read(f"{SCHEDULES}s41/delete/")
        self.client.post(f"{SCHEDULES}s41/delete/", {"post": "yes"})
        assert self.listed(SCHEDULES, q="s4") == [f"s4{digit}" for digit in "023456789"]


class AccessTests(AdminCase):
    def test_each_request_needs_its_permission(self):
        dead = fail.enqueue("a")
        work()
        pending = echo.enqueue("b")
        self.add()
        requests = [
            ("retry_job", f"{JOBS}{dead.id}/change/", {"action": "retry"}),
            ("cancel_job", JOBS, {"action": "cancel", "_selected_action": pending.id, "index": 0}),
            ("add_schedule", f"{SCHEDULES}add/", NEW | {"name": "second"}),
            ("change_schedule", DAILY, self.form_of(DAILY) | {"cron": "@hourly"}),
            ("change_schedule", DAILY, {"action": "pause"}),
            ("run_schedule", DAILY, {"action": "run"}),
            ("delete_schedule", f"{SCHEDULES}daily_5F1/delete/", {"post": "yes"}),
        ]
        without_token = Client(enforce_csrf_checks=True)
        without_token.force_login(self.user)
        for needed, address, data in requests:
            with self.subTest(needed):
                before = len(run(lambda jobs: jobs.audit.page()).rows)
                self.allow(PERMISSIONS - {needed})
                self.client.post(address, data)
                self.allow({needed, "view_job", "view_schedule"})
                self.client.get(address, data)
                assert without_token.post(address, data).status_code == 403
                assert len(run(lambda jobs: jobs.audit.page()).rows) == before
                self.client.post(address, data)
                assert len(run(lambda jobs: jobs.audit.page()).rows) == before + 1

    def test_nothing_is_shown_without_the_permission_to_view(self):
        job = f"{JOBS}{echo.enqueue('a').id}"
        self.add()
        self.allow(PERMISSIONS - {"view_job", "view_schedule", "change_schedule"})
        for address in (JOBS, f"{job}/change/", f"{job}/history/", f"{JOBS}gone/history/", SCHEDULES, DAILY):
            assert self.client.get(address).status_code == 403, address


class ProjectTests(AdminCase):
    def test_each_registered_page_opens_also_on_another_site(self):
        self.client.force_login(User.objects.create_superuser("root"))
        for model in admin.site._registry:
            assert self.client.get(f"/admin/{model._meta.app_label}/{model._meta.model_name}/").status_code == 200
        assert self.client.get(f"{JOBS}add/").status_code == 403
        assert self.client.post("/other/acemq/schedule/add/", NEW).url == "/other/acemq/schedule/"
        self.act(DAILY, "run")
        self.assertNotContains(self.client.get(DAILY.replace("admin", "other")), 'href="/admin/')

    def test_an_error_of_the_database_gives_a_page_with_the_reason(self):
        with patch.object(project_of("default"), "run", side_effect=OperationalError("disk full")):
            response = self.client.get(JOBS)
        assert (response.status_code, "has failed: disk full" in text_of(response)) == (503, True)

    def test_a_test_may_leave_acemq_out_of_its_available_apps(self):
        Permission.objects.filter(content_type__app_label="acemq").delete()
        apps.set_available_apps([f"django.contrib.{app}" for app in ("admin", "auth", "contenttypes")])
        self.addCleanup(apps.unset_available_apps)
        emit_post_migrate_signal(0, False, "default")
        assert not Permission.objects.filter(content_type__app_label="acemq").exists()

    def test_the_models_have_permissions_but_no_rows_and_no_migration(self):
        assert {each.codename for each in Permission.objects.filter(content_type__app_label="acemq")} == PERMISSIONS
        newest = Permission.objects.order_by("-id")[: len(PERMISSIONS)]
        assert {each.codename for each in newest} == PERMISSIONS  # so they shift no id of a fixture
        assert not [model for model in apps.get_models() if model._meta.app_label == "acemq"]
        for model in {each.content_type.model_class() for each in newest}:
            assert (model._default_manager.count(), list(model._base_manager.all())) == (0, [])
        call_command("dumpdata", "--all", stdout=StringIO())
        call_command("makemigrations", "--check", stdout=StringIO())
