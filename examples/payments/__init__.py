"""A FastAPI service that books payments. It runs on SQLite, or on what `ACEMQ_URL` and `DATABASE_URL` name.

uvicorn examples.payments.app:web    # takes payments, and does the work
python -m examples.payments.replay   # books the refused payments again
"""
