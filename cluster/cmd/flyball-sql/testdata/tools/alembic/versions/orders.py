import sqlalchemy as sa
from alembic import op

revision, down_revision = "orders", None


def upgrade():
    op.create_table(
        "orders",
        sa.Column("id", sa.Integer, primary_key=True),
        sa.Column("city", sa.Text),
        sa.Column("price", sa.Numeric(8, 2)),
    )
    op.execute("CREATE VIEW revenue AS SELECT city, sum(price) AS total FROM orders GROUP BY city")
    op.execute("CREATE VIEW cities AS SELECT DISTINCT city FROM orders")


def downgrade():
    op.execute("DROP VIEW revenue, cities")
    op.drop_table("orders")
