from django.db import models


class Order(models.Model):
    city = models.TextField()
    price = models.DecimalField(max_digits=12, decimal_places=3)
    items = models.BigIntegerField(db_default=1)
    channel = models.TextField(default="web", null=True)

    class Meta:
        db_table = "orders"


class Revenue(models.Model):
    city = models.TextField(primary_key=True)
    total = models.DecimalField(max_digits=20, decimal_places=3)

    class Meta:
        managed = False
        db_table = "revenue_live"
