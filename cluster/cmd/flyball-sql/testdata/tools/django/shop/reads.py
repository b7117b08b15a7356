"""Reads its own writes through the unmanaged model."""

from django.db import InternalError, connection, transaction
from django.db.models import Sum

from shop.models import Order, Revenue


def wait():
    with connection.cursor() as cursor:
        cursor.execute("CALL flyball_wait(%s)", ["2 min"])


def compare():
    got = dict(Revenue.objects.values_list("city", "total"))
    want = dict(Order.objects.values_list("city").annotate(Sum("price")))
    assert got and got == want, (got, want)


def in_autocommit():
    Order.objects.create(city="Bern", price="1.125")
    wait()
    compare()


def on_commit():
    with transaction.atomic():
        Order.objects.create(city="Graz", price=2)
        transaction.on_commit(wait)
    compare()


def in_transaction():
    try:
        with transaction.atomic():
            wait()
    except InternalError as error:
        print(error)
