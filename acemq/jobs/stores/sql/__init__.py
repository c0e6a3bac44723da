"""The job store in a database."""

from acemq.jobs.stores.sql.store import DbJobStore as DbJobStore
