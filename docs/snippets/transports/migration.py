from alembic import op
from sqlalchemy import MetaData

from acemq.transports.sql import schema

target_metadata = MetaData()  # in env.py: the metadata of your models
schema.tables(target_metadata, "sqlite")  # or "postgresql", "mariadb"


def upgrade() -> None:  # in a revision
    for statement in schema.sql("sqlite").split(";\n"):
        if statement.strip():
            op.execute(statement)
