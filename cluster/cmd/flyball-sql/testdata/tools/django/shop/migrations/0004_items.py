"""Changes the type of a column of the view, too."""

from django.db import migrations, models

from shop.revenue import create_view, drop_view


class Migration(migrations.Migration):
    dependencies = [("shop", "0003_price")]
    operations = [drop_view, migrations.AlterField("Order", "items", models.BigIntegerField(db_default=1)), create_view]
