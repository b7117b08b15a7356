"""With -x recipe=1 autogenerate leaves out the tables of keep, and with -x schemas=1 it looks at all schemas."""

import sqlalchemy as sa
from alembic import context

from models import metadata


def include_object(obj, name, type_, reflected, compare_to):
    return type_ != "table" or not (obj.schema == "flyball_keep" or name.endswith("_live"))


options = context.get_x_argument(as_dictionary=True)
with sa.create_engine("postgresql+psycopg://").connect() as connection:
    context.configure(
        connection,
        target_metadata=metadata,
        include_schemas="schemas" in options,
        include_object=include_object if "recipe" in options else None,
    )
    with context.begin_transaction():
        context.run_migrations()
