from django.db import connection
from django.test import TestCase

from shop.models import Invoice, Order, place_order


class OrderTest(TestCase):
    @classmethod
    def setUpTestData(cls):
        Invoice.objects.create(order=Order.objects.create(details={"items": [1]}))

    def test_a_cancel(self):
        Order.objects.all().delete()

    def test_b_in_transaction(self):
        self.assertTrue(connection.in_atomic_block)
        place_order()

    def test_c_order(self):
        self.assertEqual(Invoice.objects.get().order.details, {"items": [1]})
        place_order()
