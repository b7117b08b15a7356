from django.db import migrations, models

from shop.revenue import create_view


class Migration(migrations.Migration):
    operations = [
        migrations.CreateModel(
            "Order",
            [
                ("id", models.BigAutoField(auto_created=True, primary_key=True, serialize=False, verbose_name="ID")),
                ("city", models.TextField()),
                ("price", models.DecimalField(max_digits=8, decimal_places=2)),
                ("items", models.IntegerField(db_default=1)),
            ],
            {"db_table": "orders"},
        ),
        create_view,
        migrations.CreateModel(
            "Revenue",
            [
                ("city", models.TextField(primary_key=True, serialize=False)),
                ("total", models.DecimalField(max_digits=20, decimal_places=3)),
            ],
            {"db_table": "revenue_live", "managed": False},
        ),
    ]
