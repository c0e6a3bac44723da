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

# Alert rules of earlier releases name these pages as runbooks, so they point to their new place.
not_in_nav: |
  /jobs/stuck.md
  /operations/outbox.md
  /listings/

nav:
  - Start:
      - index.md
      - start/install.md
      - start/concepts.md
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
  - Guides:
      - Messages:
          - guide/app.md
          - guide/publishing.md
          - guide/consuming.md
          - guide/retries.md
          - guide/scaling.md
          - guide/topology.md
          - guide/connecting.md
          - guide/dependencies.md
          - guide/tenants.md
          - guide/interceptors.md
          - guide/blocking.md
          - guide/testing.md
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
          - jobs/guide.md
          - jobs/schedules.md
          - jobs/order.md
          - jobs/results.md
          - jobs/waiting.md
          - jobs/sagas.md
          - jobs/limits.md
          - jobs/processes.md
          - jobs/recipes.md
          - jobs/stores.md
      - Web frameworks:
          - guide/web.md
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
          - jobs/operating.md
      - Tools:
          - operations/command-line.md
          - operations/deck.md
      - On call:
          - operations/troubleshooting.md
          - operations/dead-letters.md
      - Upgrade:
          - operations/upgrading.md
          - Older releases: UPGRADING.md
  - Moving from:
      - moving/celery.md
      - moving/job-queues.md
      - moving/faststream.md
      - moving/aio-pika.md
      - moving/boto3.md
  - Guarantees:
      - guarantees/index.md
      - Messages: guarantees/messages.md
      - Jobs: guarantees/jobs.md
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
      - reference/options.md
      - reference/errors.md
      - reference/outcomes.md
      - reference/same-messages.md
      - reference/message-cases.md
      - reference/job-cases.md
      - reference/message-format.md
      - reference/versions.md
      - reference/benchmarks.md
      - reference/soak.md
      - reference/conformance.md
      - reference/extending.md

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
