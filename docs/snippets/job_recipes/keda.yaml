apiVersion: keda.sh/v1alpha1
kind: ScaledObject
metadata:
  name: shop-worker
spec:
  scaleTargetRef:
    name: shop-worker
  minReplicaCount: 0
  maxReplicaCount: 20
  triggers:
    - type: postgresql
      metadata:
        connectionFromEnv: DATABASE_URL
        targetQueryValue: "50" # jobs for each worker
        query: |
          SELECT count(*) FROM (
            -- fetched or running, also by a lost worker
            SELECT FROM acemq_jobs WHERE queue = 'default' AND state > 0
            UNION ALL -- due, and not paused
            SELECT FROM acemq_jobs WHERE queue = 'default' AND state = 0
              AND due_at <= (extract(epoch FROM now()) * 1e6)::bigint
              AND NOT EXISTS (SELECT FROM acemq_job_queues
                WHERE name = 'default' AND paused_at IS NOT NULL)
            UNION ALL -- locks and dependencies that a worker must look at
            (SELECT FROM acemq_job_followups LIMIT 1)
            LIMIT 1000
          ) AS backlog
