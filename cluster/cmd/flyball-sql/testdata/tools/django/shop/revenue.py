from django.db import migrations

CREATE = "CREATE VIEW revenue AS SELECT city, sum(price) AS total, sum(items) AS items FROM orders GROUP BY city"
DROP = "DROP VIEW revenue"

create_view = migrations.RunSQL(CREATE, DROP)
drop_view = migrations.RunSQL(DROP, CREATE)
