import os

from sqlalchemy.ext.asyncio import create_async_engine

from acemq import DbJobStore
from acemq.jobs import Jobs

engine = create_async_engine(os.environ["DATABASE_URL"])
jobs = Jobs(DbJobStore(engine))
