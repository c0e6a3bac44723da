x-shop: &shop
  build:
    context: .
    additional_contexts: {acemq: ../..}
  environment:
    ACEMQ_URL: amqp://shop:secret@rabbitmq
    DATABASE_URL: postgresql+asyncpg://shop:secret@postgresql/shop

services:
  web:
    <<: *shop
    command: [uvicorn, "web:web", --host, 0.0.0.0, --timeout-graceful-shutdown, "8"]
    ports: ["127.0.0.1:8000:8000"]
    depends_on:
      tables: {condition: service_completed_successfully}

  worker:
    <<: *shop
    restart: always
    stop_grace_period: 30s # longer than close_timeout, which is 20 s
    depends_on:
      tables: {condition: service_completed_successfully}
      rabbitmq: {condition: service_healthy}

  tables:
    <<: *shop
    command: [python, tables.py]
    depends_on:
      postgresql: {condition: service_healthy}

  rabbitmq:
    image: rabbitmq:4
    hostname: rabbitmq # part of the name of its data
    environment: {RABBITMQ_DEFAULT_USER: shop, RABBITMQ_DEFAULT_PASS: secret}
    volumes: ["rabbitmq:/var/lib/rabbitmq"]
    healthcheck: {test: [CMD, rabbitmq-diagnostics, -q, check_port_connectivity], interval: 5s, retries: 20}

  postgresql:
    image: postgres:17
    environment: {POSTGRES_USER: shop, POSTGRES_PASSWORD: secret}
    volumes: ["postgresql:/var/lib/postgresql/data"]
    healthcheck: {test: [CMD, pg_isready, --host, localhost, --username, shop], interval: 5s, retries: 20}

volumes:
  rabbitmq:
  postgresql:
