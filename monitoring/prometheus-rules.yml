# Alerts on the metrics of acemq. Name this file under `rule_files` in prometheus.yml.
# Each `runbook` is a page of the manual; docs/operations/monitoring.md explains the set-up.
#
# `increase()` overlooks what a series has counted before its first scrape, such as the first failure of a new task.
# So each rule on a counter also takes the whole value of a new series:
#
#     (x unless last_over_time(x[1h] offset 5m)) or increase(x[5m])

groups:
  - name: acemq-messages
    rules:
      - record: queue:acemq_queue_lag_seconds:max
        expr: max by (queue) (acemq_queue_lag_seconds)

      - record: queue_outcome:acemq_consume:increase2m
        expr: |
          sum by (queue, outcome) (
            (acemq_consume_total unless last_over_time(acemq_consume_total[1h] offset 2m))
            or increase(acemq_consume_total[2m])
          )

      # Left out: the queues of replies and of subscriptions without a group, which end with their process.
      - alert: AcemqUnserved
        expr: |
          last_over_time(queue:acemq_queue_lag_seconds:max{queue!~`acemq\.reply\..+|.+\..+\.[0-9a-f]{8}`}[1d])
          unless queue:acemq_queue_lag_seconds:max
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "No process consumes {{ $labels.queue }} any more."
          runbook: docs/operations/troubleshooting.md#messages-stay-in-the-queue

      - alert: AcemqLate
        expr: queue:acemq_queue_lag_seconds:max > 60
        labels: {severity: warning}
        annotations:
          summary: "Messages of {{ $labels.queue }} have waited for over a minute."
          runbook: docs/operations/troubleshooting.md#messages-stay-in-the-queue

      - record: queue:acemq_dead_letters:increase2m
        expr: |
          sum by (queue) (
            (acemq_dead_letters_total unless last_over_time(acemq_dead_letters_total[1h] offset 2m))
            or increase(acemq_dead_letters_total[2m])
          )

      # The outcome `rejected` includes `Ack.release()`, which is no failure. So the dead letters are counted instead.
      - record: queue:acemq_failures:increase2m
        expr: |
          sum by (queue) (
            queue_outcome:acemq_consume:increase2m{outcome="retried"} or queue:acemq_dead_letters:increase2m
          )

      - alert: AcemqFailing
        expr: |
          queue:acemq_failures:increase2m >= 5
          unless queue:acemq_failures:increase2m
            <= sum by (queue) (queue_outcome:acemq_consume:increase2m{outcome="acked"})
        labels: {severity: critical}
        annotations:
          summary: "Most attempts at messages of {{ $labels.queue }} fail."
          runbook: docs/operations/troubleshooting.md#attempt-1-of-5-failed

      - alert: AcemqHalted
        expr: max by (queue) (acemq_ordered_halted) == 1
        labels: {severity: critical}
        annotations:
          summary: "A message has stopped the partition or the reader of {{ $labels.queue }}."
          runbook: docs/operations/command-line.md#what-is-wrong

      - alert: AcemqKeysHeld
        expr: max by (queue) (acemq_ordered_held_keys) > 0
        labels: {severity: critical}
        annotations:
          summary: "Keys of {{ $labels.queue }} wait in the database behind a failed message."
          runbook: docs/patterns/held-keys.md#continue-a-held-key

      - alert: AcemqDeadLetters
        expr: |
          sum by (queue) (
            (acemq_dead_letters_total unless last_over_time(acemq_dead_letters_total[1h] offset 5m))
            or increase(acemq_dead_letters_total[5m])
          ) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.queue }} has new dead letters or parked messages."
          runbook: docs/operations/dead-letters.md

  - name: acemq-connections
    rules:
      # Only targets that have served metrics of acemq count. One that service discovery removes has no `up`.
      - alert: AcemqProcessDown
        expr: |
          up == 0
          and on (job, instance) (last_over_time(acemq_transport_connected[1d]) or last_over_time(acemq_job_running[1d]))
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} of {{ $labels.job }} has ended, or does not answer."
          runbook: docs/operations/deployment.md#health-checks

      - alert: AcemqDisconnected
        expr: acemq_transport_connected == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has no connection to {{ $labels.transport }}."
          runbook: docs/operations/troubleshooting.md#acemqconnectionlost

      - alert: AcemqBlocked
        expr: acemq_transport_blocked == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.transport }} takes no publishes of {{ $labels.instance }}."
          runbook: docs/operations/troubleshooting.md#memory-or-disk-alarm

      - alert: AcemqMessagesLost
        expr: |
          sum by (queue) (
            (acemq_messages_lost_total unless last_over_time(acemq_messages_lost_total[1h] offset 5m))
            or increase(acemq_messages_lost_total[5m])
          ) > 0
        labels: {severity: critical}
        annotations:
          summary: "Another client has deleted unacknowledged messages of {{ $labels.queue }}."
          runbook: docs/operations/troubleshooting.md#what-can-be-lost

      - alert: AcemqTopologyLost
        expr: |
          sum by (transport) (
            (acemq_topology_restored_total unless last_over_time(acemq_topology_restored_total[1h] offset 5m))
            or increase(acemq_topology_restored_total[5m])
          ) > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.transport }} has lost its queues, and the messages in them."
          runbook: docs/operations/troubleshooting.md#what-can-be-lost

  # An outbox has no name. The label `job` of Prometheus tells the outboxes of several services apart.
  - name: acemq-outbox
    rules:
      - record: job:acemq_outbox_oldest_seconds:max
        expr: max by (job) (acemq_outbox_oldest_seconds)

      - alert: AcemqRelayStopped
        expr: last_over_time(job:acemq_outbox_oldest_seconds:max[1d]) unless job:acemq_outbox_oldest_seconds:max
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "No relay reads the outbox of {{ $labels.job }} any more."
          runbook: docs/operations/troubleshooting.md#an-outbox-that-does-not-empty

      - alert: AcemqOutboxLate
        expr: job:acemq_outbox_oldest_seconds:max > 60
        labels: {severity: warning}
        annotations:
          summary: "A record in the outbox of {{ $labels.job }} has waited for over a minute."
          runbook: docs/operations/troubleshooting.md#an-outbox-that-does-not-empty

      - alert: AcemqOutboxRetired
        expr: max by (job) (acemq_outbox_retired) > 0
        labels: {severity: critical}
        annotations:
          summary: "The outbox of {{ $labels.job }} has records that are no longer tried."
          runbook: docs/operations/troubleshooting.md#an-outbox-that-does-not-empty

  - name: acemq-jobs
    rules:
      - record: queue:acemq_job_running:sum
        expr: sum by (queue) (acemq_job_running)

      - record: queue_outcome:acemq_job_run:increase2m
        expr: |
          sum by (queue, outcome) (
            (acemq_job_run_total unless last_over_time(acemq_job_run_total[1h] offset 2m))
            or increase(acemq_job_run_total[2m])
          )

      - record: queue_reason:acemq_job_dead:increase2m
        expr: |
          sum by (queue, reason) (
            (acemq_job_dead_total unless last_over_time(acemq_job_dead_total[1h] offset 2m))
            or increase(acemq_job_dead_total[2m])
          )

      - alert: AcemqJobsUnserved
        expr: last_over_time(queue:acemq_job_running:sum[1d]) unless queue:acemq_job_running:sum
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "No worker serves the job queue {{ $labels.queue }} any more."
          runbook: docs/operations/troubleshooting.md#3-look-at-the-workers

      - alert: AcemqJobsLate
        expr: max by (queue) (acemq_job_lag_seconds) > 60
        labels: {severity: warning}
        annotations:
          summary: "Jobs of {{ $labels.queue }} have waited for a worker for over a minute."
          runbook: docs/operations/troubleshooting.md#2-ask-why-a-job-waits

      # The run of a cancelled job or of a compensated saga ends as `dead`, but has not failed.
      - alert: AcemqJobsFailing
        expr: |
          sum by (queue) (
            queue_outcome:acemq_job_run:increase2m{outcome=~"retried|dead"}
            or -queue_reason:acemq_job_dead:increase2m{reason=~"cancelled|compensated"}
          ) >= 5
          > sum by (queue) (queue_outcome:acemq_job_run:increase2m{outcome!~"snoozed|given_back"}) / 2
        labels: {severity: critical}
        annotations:
          summary: "Most runs of the jobs of {{ $labels.queue }} fail."
          runbook: docs/operations/troubleshooting.md#1-read-the-overview

      - alert: AcemqDeadJobs
        expr: |
          sum by (queue) (max_over_time(queue_reason:acemq_job_dead:increase2m{reason!~"cancelled|compensated"}[3m])) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.queue }} has new dead jobs."
          runbook: docs/operations/troubleshooting.md#4-bring-back-dead-jobs

      - alert: AcemqWorkerLost
        expr: |
          sum by (job) (
            (acemq_job_recovered_total unless last_over_time(acemq_job_recovered_total[1h] offset 5m))
            or increase(acemq_job_recovered_total[5m])
          ) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }} has recovered the jobs of a lost worker."
          runbook: docs/operations/troubleshooting.md#3-look-at-the-workers

      - alert: AcemqScheduleMissed
        expr: |
          sum by (schedule) (
            (acemq_job_tick_total{outcome="missed"} unless last_over_time(acemq_job_tick_total[1h] offset 5m))
            or increase(acemq_job_tick_total{outcome="missed"}[5m])
          ) > 0
        labels: {severity: warning}
        annotations:
          summary: "The schedule {{ $labels.schedule }} has missed an occurrence."
          runbook: docs/jobs/schedules.md
