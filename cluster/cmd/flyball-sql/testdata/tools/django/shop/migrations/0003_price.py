"""Rewrites the table. The view's columns keep their types. The way back rounds the prices."""

from django.db import migrations, models

from shop.revenue import create_view, drop_view


class Migration(migrations.Migration):
    dependencies = [("shop", "0002_channel")]
    operations = [
        drop_view,
        migrations.AlterField("Order", "price", models.DecimalField(max_digits=12, decimal_places=3)),
        create_view,
    ]
