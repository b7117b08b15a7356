"""Rewrites the table, and gives a view a new column in the middle."""

import sqlalchemy as sa
from alembic import op

revision, down_revision = "price", "orders"


def change(price, columns):
    op.execute("DROP VIEW revenue")
    op.alter_column("orders", "price", type_=price)
    op.execute(f"CREATE VIEW revenue AS SELECT {columns} FROM orders GROUP BY city")


def upgrade():
    change(sa.Numeric(12, 3), "city, count(*), sum(price) AS total")


def downgrade():
    change(sa.Numeric(8, 2), "city, sum(price) AS total")
