"""A FastAPI service with an outbox, a pipeline, an ordered queue and jobs, as one `App`.

In the root of the repository, with `ACEMQ_URL` and `DATABASE_URL` or with the default SQLite files:

    python -m examples.payments.database            # creates the tables
    uvicorn examples.payments.web:web --workers 2   # sends, and starts without the broker
    acemq run examples.payments.app:app             # does the work
    acemq doctor --url sqlite:///broker.db --topology examples.payments.app:app
    pytest examples/payments                        # needs no server
"""
