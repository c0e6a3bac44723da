site_name: acemq
site_description: Messages and jobs for Python that commit with your data, on the broker you already run
docs_dir: docs
site_dir: site
use_directory_urls: true

exclude_docs: |
  *.py
  /snippets/
  /reports/
  /screens/
  /theme/

not_in_nav: |
  /listings/

nav:
  - Start:
      - Overview: index.md
      - start/concepts.md
      - start/how-it-works.md
      - start/install.md
      - guarantees/index.md
      - start/comparison.md
  - Tutorial:
      - tutorial/handler.md
      - tutorial/retries.md
      - tutorial/outbox.md
      - tutorial/ordered.md
      - tutorial/pipeline.md
      - tutorial/jobs.md
      - tutorial/testing.md
      - tutorial/deploy.md
  - Messages:
      - Guides:
          - guide/app.md
          - guide/publishing.md
          - guide/consuming.md
          - guide/retries.md
          - guide/web.md
          - guide/testing.md
          - guide/scaling.md
          - guide/topology.md
          - guide/connecting.md
          - guide/dependencies.md
          - guide/tenants.md
          - guide/interceptors.md
          - guide/blocking.md
          - guide/larger-service.md
      - Patterns:
          - patterns/outbox.md
          - patterns/idempotency.md
          - patterns/ordered.md
          - patterns/held-keys.md
          - patterns/pipeline.md
          - patterns/without-an-app.md
          - patterns/delayed-messages.md
          - patterns/commands-and-events.md
          - patterns/request-reply.md
          - patterns/streams.md
          - patterns/routing-slip.md
          - patterns/payloads.md
          - patterns/recipes.md
  - Jobs:
      - Write jobs:
          - jobs/guide.md
          - jobs/schedules.md
          - jobs/order.md
          - jobs/limits.md
          - jobs/processes.md
          - jobs/recipes.md
      - Workflows:
          - jobs/results.md
          - jobs/waiting.md
          - jobs/sagas.md
      - Run them:
          - jobs/stores.md
          - jobs/operating.md
  - Django:
      - guide/django.md
      - guide/django-messages.md
      - guide/django-admin.md
  - Transports:
      - transports/index.md
      - transports/rabbitmq.md
      - transports/redis.md
      - transports/aws.md
      - transports/kafka.md
      - transports/databases.md
  - Operating:
      - Set up:
          - operations/deployment.md
          - operations/monitoring.md
          - operations/security.md
          - operations/changing.md
          - operations/upgrading.md
      - Tools:
          - operations/command-line.md
          - operations/deck.md
      - On call:
          - operations/troubleshooting.md
          - operations/dead-letters.md
  - Moving from:
      - moving/celery.md
      - moving/job-queues.md
      - moving/faststream.md
      - moving/aiokafka.md
      - moving/aio-pika.md
      - moving/boto3.md
  - Reference:
      - API:
          - reference/index.md
          - reference/connection.md
          - reference/messages.md
          - reference/consumers.md
          - reference/patterns.md
          - reference/jobs.md
          - reference/stores.md
          - reference/codecs.md
          - reference/testing.md
      - Exact behaviour:
          - Overview: reference/behaviour/index.md
          - Messages:
              - Publishing: reference/behaviour/publishing.md
              - Consuming: reference/behaviour/consuming.md
              - Retries: reference/behaviour/retries.md
              - Replay: reference/behaviour/replay.md
          - Patterns:
              - Outbox: reference/behaviour/outbox.md
              - Idempotency: reference/behaviour/once.md
              - Ordered queues: reference/behaviour/ordered.md
              - Held keys: reference/behaviour/held-keys.md
              - Pipelines: reference/behaviour/pipelines.md
              - Delayed messages: reference/behaviour/delays.md
              - Commands and events: reference/behaviour/bus.md
              - Request and reply: reference/behaviour/requests.md
              - Streams: reference/behaviour/streams.md
              - Routing slips: reference/behaviour/routing-slips.md
              - Payloads: reference/behaviour/payloads.md
              - Secrets in errors: reference/behaviour/errors.md
          - Jobs:
              - Jobs: reference/behaviour/jobs.md
              - Schedules: reference/behaviour/schedules.md
              - Locks and dependencies: reference/behaviour/locks.md
              - Results and steps: reference/behaviour/steps.md
              - Workflows that wait: reference/behaviour/waits.md
              - Sagas: reference/behaviour/sagas.md
              - Rate limits and fair shares: reference/behaviour/rates.md
              - Child processes: reference/behaviour/processes.md
              - Job stores: reference/behaviour/job-stores.md
          - Transports:
              - All transports: reference/behaviour/transports.md
              - RabbitMQ: reference/behaviour/rabbitmq.md
              - Kafka: reference/behaviour/kafka.md
              - Redis: reference/behaviour/redis.md
              - SQS and SNS: reference/behaviour/aws.md
              - Databases: reference/behaviour/databases.md
          - Explain: reference/behaviour/explain.md
      - Look up:
          - reference/options.md
          - reference/errors.md
          - reference/metrics.md
          - reference/message-format.md
          - reference/glossary.md
          - reference/job-queues.md
          - reference/old-data.md
          - reference/extending.md
      - Evidence:
          - reference/versions.md
          - reference/benchmarks.md
          - reference/soak.md
          - reference/conformance.md

theme:
  name: material
  custom_dir: docs/theme
  font: false
  logo: assets/icon.svg
  favicon: assets/icon.svg
  features:
    - content.code.copy
    - navigation.footer
    - navigation.prune
    - navigation.sections
    - navigation.tabs
    - toc.follow
  palette:
    - media: "(prefers-color-scheme: light)"
      scheme: default
      primary: custom
      accent: custom
    - media: "(prefers-color-scheme: dark)"
      scheme: slate
      primary: custom
      accent: custom

extra:
  generator: false

hooks:
  - docs/hooks.py

extra_css:
  - assets/site.css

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
