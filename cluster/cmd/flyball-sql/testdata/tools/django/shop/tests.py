from django.test import TestCase, TransactionTestCase

from shop import reads


class RolledBack(TestCase):
    def test_read(self):
        reads.in_autocommit()


class Committed(TransactionTestCase):
    def test_read(self):
        reads.in_autocommit()

    def test_read_on_commit(self):
        reads.on_commit()
