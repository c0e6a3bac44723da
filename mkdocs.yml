site_name: acemq
site_description: Messaging patterns for asyncio, on the broker you already run
docs_dir: docs
site_dir: site
use_directory_urls: true

exclude_docs: |
  *.py
  /snippets/
  /reports/
  /screens/

nav:
  - Start:
      - index.md
      - Getting started: start/getting-started.md
      - Concepts: start/concepts.md
      - Comparison: start/comparison.md
  - Guide:
      - Connecting: guide/connecting.md
      - Publishing: guide/publishing.md
      - Consuming: guide/consuming.md
      - Dependencies: guide/dependencies.md
      - Retries and dead letters: guide/retries.md
      - Scaling consumers: guide/scaling.md
      - Pull and receive: guide/pulling.md
      - Topology: guide/topology.md
      - Interceptors: guide/interceptors.md
      - Synchronous API: guide/blocking.md
      - Application: guide/app.md
      - Web applications: guide/web.md
      - Django: guide/django.md
      - Tests in Django: guide/django-tests.md
      - Django's admin: guide/django-admin.md
      - Beside aio-pika: guide/aio-pika.md
      - Moving from FastStream: guide/faststream.md
      - Testing: guide/testing.md
      - Example service: guide/example.md
  - Patterns:
      - Commands and events: patterns/commands-and-events.md
      - Outbox: patterns/outbox.md
      - Idempotency: patterns/idempotency.md
      - Pipeline: patterns/pipeline.md
      - Routing slip: patterns/routing-slip.md
      - Ordered queue: patterns/ordered.md
      - Streams: patterns/streams.md
      - Replay: patterns/replay.md
      - Delayed messages: patterns/delayed-messages.md
      - Request and reply: patterns/request-reply.md
      - Saga: patterns/saga.md
      - Large payloads: patterns/claim-check.md
      - Encryption: patterns/encryption.md
      - Avro and schemas: patterns/avro.md
  - Jobs:
      - Guide: jobs/guide.md
      - Schedules: jobs/schedules.md
      - Locks and dependencies: jobs/order.md
      - Job results and steps: jobs/results.md
      - Workflows that wait: jobs/waiting.md
      - Sagas as jobs: jobs/sagas.md
      - Tracked messages: jobs/tracked.md
      - Jobs in child processes: jobs/processes.md
      - Fair shares: jobs/groups.md
      - Job rate limits: jobs/rates.md
      - Recipes for jobs: jobs/recipes.md
      - Testing jobs: jobs/testing.md
      - Example: jobs/example.md
      - Job stores: jobs/stores.md
      - Jobs on Redis: jobs/redis.md
      - Operating jobs: jobs/operating.md
      - Jobs do not run: jobs/stuck.md
      - Moving from Celery: jobs/from-celery.md
      - Moving from Procrastinate: jobs/from-procrastinate.md
      - Moving from APScheduler: jobs/from-apscheduler.md
      - Moving from arq or RQ: jobs/from-arq-and-rq.md
  - Transports:
      - Overview: transports/index.md
      - URLs and options: transports/options.md
      - Databases: transports/databases.md
      - Database URLs and tables: transports/database-urls.md
      - SQLite: transports/sqlite.md
      - PostgreSQL: transports/postgresql.md
      - MariaDB and MySQL: transports/mariadb.md
      - RabbitMQ: transports/rabbitmq.md
      - Redis: transports/redis.md
      - SQS and SNS: transports/aws.md
      - Moving from boto3: transports/from-boto3.md
  - Operations:
      - Troubleshooting: operations/troubleshooting.md
      - Dead letters: operations/dead-letters.md
      - An outbox that does not empty: operations/outbox.md
      - Monitoring: operations/monitoring.md
      - Command line: operations/command-line.md
      - The Deck: operations/deck.md
      - Mounting the Deck: operations/deck-access.md
      - Deployment: operations/deployment.md
      - Security: operations/security.md
      - Upgrading: operations/upgrading.md
  - Reference:
      - API reference:
          - Overview: reference/index.md
          - Connection: reference/connection.md
          - Messages and outcomes: reference/messages.md
          - Consumers: reference/consumers.md
          - Patterns: reference/patterns.md
          - Jobs: reference/jobs.md
          - Stores: reference/stores.md
          - Codecs: reference/codecs.md
          - Errors: reference/errors.md
          - Testing: reference/testing.md
      - Examples: reference/examples.md
      - Options of calls: reference/options.md
      - Outcomes and the drain: reference/outcomes.md
      - The outbox in each database: reference/outbox-databases.md
      - Commands and options: reference/commands.md
      - Error and log texts: reference/error-texts.md
      - Message format: reference/message-format.md
      - Tested versions: reference/versions.md
      - Benchmarks: reference/benchmarks.md
      - Benchmark report: reference/benchmark-report.md
      - Soak results: reference/soak.md
      - Conformance report: reference/conformance.md
      - Contributing: reference/contributing.md
      - Writing a transport: reference/own-transport.md
      - Writing a job store: reference/own-job-store.md

theme:
  name: material
  font: false
  features:
    - content.code.copy
    - navigation.footer
    - navigation.sections
    - navigation.tabs
    - toc.follow
  palette:
    - media: "(prefers-color-scheme: light)"
      scheme: default
    - media: "(prefers-color-scheme: dark)"
      scheme: slate

hooks:
  - docs/hooks.py

extra_css:
  - assets/site.css

extra_javascript:
  - assets/search.js

plugins:
  - search:
      # Words end at each sign, so that `acemq.RetryPolicy` is found as `RetryPolicy`.
      separator: '(?:&\w+;|\W)+'
  - mkdocstrings:
      handlers:
        python:
          paths: [.]
          options:
            heading_level: 3
            members_order: source
            separate_signature: true
            show_bases: false
            show_if_no_docstring: true
            show_root_full_path: true
            show_root_heading: true
            show_signature_annotations: true
            show_source: false
            signature_crossrefs: true

markdown_extensions:
  - tables
  - toc:
      permalink: true
  - pymdownx.highlight
  - pymdownx.superfences

validation:
  omitted_files: warn
  absolute_links: warn
  unrecognized_links: warn
  anchors: warn
