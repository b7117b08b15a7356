import sqlalchemy as sa

metadata = sa.MetaData()

orders = sa.Table(
    "orders",
    metadata,
    sa.Column("id", sa.Integer, primary_key=True),
    sa.Column("city", sa.Text),
    sa.Column("price", sa.Numeric(12, 3)),
    sa.Column("channel", sa.Text, server_default="web"),  # no revision has it yet
)

# The application maps one of the two kept tables.
cities = sa.Table("cities_live", metadata, sa.Column("city", sa.Text, primary_key=True))
