from pathlib import Path

from django.db import connection
from django.test.runner import DiscoverRunner


class Runner(DiscoverRunner):
    """Runs the output of keep -plain in the test database, after the migrations."""

    def setup_databases(self, **kwargs):
        databases = super().setup_databases(**kwargs)
        with connection.cursor() as cursor:
            cursor.execute(Path("plain.sql").read_text())
        return databases
