from django.db import models


class Order(models.Model):
    details = models.JSONField(default=dict)


class Invoice(models.Model):
    order = models.ForeignKey(Order, models.CASCADE)


def place_order():
    Invoice.objects.create(order=Order.objects.create())
