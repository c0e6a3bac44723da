"""Each alert fires within two minutes of its trouble, and no other does. `promtool` runs the rules on made-up series.

A series has a sample every 15 s. Each trouble begins just after minute 5, so sample 21 is the first to show it.
"""

import json
import re

import pytest
import yaml

from tests.services import promtool
from tests.services.prometheus import RULES
from tests.support.tiers import full_after

pytestmark = pytest.mark.usefixtures("needs_prometheus")

ALERTS = {
    rule["alert"]: rule
    for group in yaml.safe_load(RULES.read_text())["groups"]
    for rule in group["rules"]
    if "alert" in rule
}
IN_TIME = "6m45s"
"""Prometheus may evaluate 15 s after it has scraped; promtool does both at once."""

ZERO, VANISHES, BEGINS_LATER = "0x80", "0x20 stale", "_x21 1x59"
BECOMES_ONE, GROWS_OLD, GROWS_FAST = "0x20 1x59", "0x20 14+15x59", "0x20 10+10x59"
STEADY, STOPS_GROWING = "0+10x80", "0+10x20 200x59"
REPLACEMENT, FLICKERS = "_x23 0x57", "0x20 1 1 0x57"


def series(name, instance="a", **labels):
    pairs = {"job": "shop", "instance": instance, "queue": "q", **labels}
    return f"acemq_{name}{{{','.join(f'{label}={json.dumps(value)}' for label, value in pairs.items())}}}"


LAG, OLDEST, JOB_LAG = series("queue_lag_seconds"), series("outbox_oldest_seconds"), series("job_lag_seconds")
ACKED, RETRIED = (series("consume_total", message_type="t", outcome=each) for each in ("acked", "retried"))
SUCCEEDED, JOB_RETRIED, DIED = (series("job_run_total", task="t", outcome=x) for x in ("succeeded", "retried", "dead"))
REJECTED = series("consume_total", message_type="t", outcome="rejected")
DEAD_LETTERS = series("dead_letters_total")

UP, CONNECTED = 'up{job="shop",instance="a"}', series("transport_connected")

TROUBLES = {
    "one dead process": ("AcemqProcessDown", {UP: "1x20 0x59", CONNECTED: "1x20 stale"}),
    "dead service": ("AcemqUnserved", {LAG: VANISHES, series("queue_lag_seconds", queue="other"): ZERO}),
    "hung handlers": ("AcemqLate", {LAG: GROWS_OLD, series("queue_lag_seconds", "standby"): ZERO}),
    "all messages fail": ("AcemqFailing", {ACKED: STOPS_GROWING, RETRIED: GROWS_FAST}),
    "five failures of a new type": ("AcemqFailing", {RETRIED: "_x21 5x59"}),
    "held key": ("AcemqKeysHeld", {series("ordered_held_keys"): BECOMES_ONE}),
    "halt": ("AcemqHalted", {series("ordered_halted"): BECOMES_ONE}),
    "first dead letter": ("AcemqDeadLetters", {DEAD_LETTERS: BECOMES_ONE}),
    "dead letter before the first scrape": ("AcemqDeadLetters", {DEAD_LETTERS: BEGINS_LATER}),
    "dead letter of a process that then ends": ("AcemqDeadLetters", {DEAD_LETTERS: "0x20 1 stale"}),
    "no connection": ("AcemqDisconnected", {series("transport_connected"): "1x20 0x59"}),
    "blocked broker": ("AcemqBlocked", {series("transport_blocked"): BECOMES_ONE}),
    "lost messages": ("AcemqMessagesLost", {series("messages_lost_total"): BECOMES_ONE}),
    "emptied broker": ("AcemqTopologyLost", {series("topology_restored_total"): BECOMES_ONE}),
    "stopped relay": ("AcemqRelayStopped", {OLDEST: VANISHES, series("outbox_oldest_seconds", job="mail"): ZERO}),
    "old record": ("AcemqOutboxLate", {OLDEST: GROWS_OLD}),
    "retired record": ("AcemqOutboxRetired", {series("outbox_retired"): BECOMES_ONE}),
    "dead workers": ("AcemqJobsUnserved", {series("job_running"): VANISHES}),
    "late jobs": ("AcemqJobsLate", {JOB_LAG: GROWS_OLD}),
    "all jobs fail": ("AcemqJobsFailing", {SUCCEEDED: STOPS_GROWING, JOB_RETRIED: GROWS_FAST}),
    "first dead job of a task": ("AcemqDeadJobs", {series("job_dead_total", task="t", reason="fatal"): BEGINS_LATER}),
    "lost worker": ("AcemqWorkerLost", {series("job_recovered_total", outcome="zombie"): BEGINS_LATER}),
    "missed occurrence": ("AcemqScheduleMissed", {series("job_tick_total", outcome="missed"): BEGINS_LATER}),
}

COUNTERS = ("dead_letters_total", "messages_lost_total", "topology_restored_total", "job_recovered_total")
SERVING = ("queue_lag_seconds", "outbox_oldest_seconds", "job_running")
HEALTHY = {
    "restart of a process": {UP: "1x20 0 0 1x57", CONNECTED: "1x20 stale _ 1x57"},
    "another program is down": {'up{job="shop",instance="b"}': "1x20 0x59", UP: "1x80", CONNECTED: "1x80"},
    "idle": {series(name): ZERO for name in (*COUNTERS, *SERVING, "ordered_halted", "job_dead_total")},
    "deploy with a gap of 30 s": {series(name): VANISHES for name in SERVING}
    | {series(name, "b"): REPLACEMENT for name in (*SERVING, *COUNTERS)},
    "private queues end": {
        series("queue_lag_seconds", queue=queue): VANISHES for queue in ("acemq.reply.1", "prices.shop.0a1b2c3d")
    },
    "burst": dict.fromkeys((LAG, OLDEST, JOB_LAG), "0x20 15 30 45 60 0x55") | {ACKED: "0x20 9000x59"},
    "delayed messages": {LAG: ZERO, series("queue_depth", state="delayed"): GROWS_FAST},
    "waiting workflows": {JOB_LAG: ZERO, series("job_run_total", outcome="snoozed"): GROWS_FAST},
    "half of the runs fail": dict.fromkeys((ACKED, RETRIED, SUCCEEDED, JOB_RETRIED), STEADY),
    "released messages": {REJECTED: GROWS_FAST, DEAD_LETTERS: ZERO},
    "four failures": dict.fromkeys((RETRIED, JOB_RETRIED), "0x20 4x59"),
    "short outage": {series("transport_connected"): "1x20 0 0 1x57", series("transport_blocked"): FLICKERS},
    "skipped occurrences": {series("job_tick_total", outcome="skipped"): STEADY},
    **{
        f"{reason} jobs": {DIED: GROWS_FAST, series("job_dead_total", task="t", reason=reason): GROWS_FAST}
        for reason in ("cancelled", "compensated")
    },
}


@pytest.fixture
def check(tmp_path):
    def check(inputs, firing, *, at, within, every="15s"):
        """Assert which alerts have fired in the time `within` before `at`."""
        expected = {
            "expr": f'group by (alertname) (last_over_time(ALERTS{{alertstate="firing"}}[{within}]))',
            "eval_time": at,
            "exp_samples": [{"labels": f'{{alertname="{name}"}}', "value": 1} for name in firing],
        }
        given = [{"series": name, "values": values} for name, values in inputs.items()]
        case = {"interval": every, "input_series": given, "promql_expr_test": [expected]}
        file = tmp_path / "case.yml"
        file.write_text(json.dumps({"rule_files": [str(RULES)], "evaluation_interval": every, "tests": [case]}))
        done = promtool("test", "rules", file)
        assert done.returncode == 0, done.stdout

    return check


@pytest.mark.parametrize(("alert", "inputs"), full_after(1, TROUBLES.values()), ids=TROUBLES)
def test_a_trouble_fires_its_alert_within_two_minutes(check, alert, inputs):
    check(inputs, [alert], at=IN_TIME, within="10s")


@pytest.mark.parametrize("inputs", full_after(1, HEALTHY.values()), ids=HEALTHY)
def test_a_healthy_system_stays_quiet(check, inputs):
    check(inputs, [], at="12m", within="12m")


def test_rejected_messages_count_as_failures(check):
    inputs = {ACKED: STOPS_GROWING, REJECTED: GROWS_FAST, DEAD_LETTERS: GROWS_FAST}
    check(inputs, ["AcemqFailing", "AcemqDeadLetters"], at=IN_TIME, within="10s")


def test_an_old_dead_letter_does_not_fire_again_after_failed_scrapes(check):
    check({DEAD_LETTERS: "0 1x30 stale _x4 1x44"}, [], at="20m", within="14m")


@pytest.mark.full
def test_the_alerts_on_what_has_vanished_end_after_a_day(check):
    inputs = {series(name): "0 stale" for name in SERVING}
    check(inputs, ["AcemqUnserved", "AcemqRelayStopped", "AcemqJobsUnserved"], at="23h", within="1m", every="10m")
    check(inputs, [], at="25h", within="30m", every="10m")


def test_each_alert_has_a_case_a_summary_and_a_runbook():
    assert {alert for alert, _ in TROUBLES.values()} == set(ALERTS)
    root = RULES.parents[1]
    manual = "".join(page.read_text() for page in root.glob("docs/**/*.md"))
    assert set(re.findall(r"`(Acemq(?!Error)[A-Z]\w+)`", manual)) <= set(ALERTS)
    for rule in ALERTS.values():
        assert rule["annotations"]["summary"]
        page, _, anchor = rule["annotations"]["runbook"].partition("#")
        headings = re.findall(r"^#+ (.+)", (root / page).read_text().lower(), re.MULTILINE)
        assert not anchor or anchor in [re.sub(r"[^\w -]", "", each).replace(" ", "-") for each in headings]
