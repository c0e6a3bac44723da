from alembic import op
from payments import store


def upgrade() -> None:
    for statement in store.create_table_sql().split(";\n"):
        if statement.strip():
            op.execute(statement)
