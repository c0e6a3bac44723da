import os

from sqlalchemy.ext.asyncio import create_async_engine

from acemq import App, DbOutboxStore

# The database of Django, for SQLAlchemy. Only the relay connects to it.
URL = os.environ["DATABASE_URL"].replace("postgresql:", "postgresql+asyncpg:")
store = DbOutboxStore(create_async_engine(URL))

app = App(name="shop")
outbox = app.outbox(store)
