"""The REST API of a shop: customers order products, and pay from their balance."""

from typing import Any

from django.conf import settings
from django.db import OperationalError, connection, transaction
from django.db.models import F, Model
from rest_framework import routers, serializers, viewsets
from rest_framework.decorators import action
from rest_framework.exceptions import APIException
from rest_framework.request import Request
from rest_framework.response import Response

from .models import Customer, Order, Product


class Conflict(APIException):
    status_code = 409


def serializer_for(model_class: type[Model]) -> type[serializers.ModelSerializer]:
    class Serializer(serializers.ModelSerializer):
        class Meta:
            model = model_class
            fields = "__all__"

    return Serializer


def take(model: type[Model], pk: str, field: str, amount: int) -> None:
    """Subtracts from a field in one statement, unless the field would become negative."""
    rows = model.objects.filter(pk=pk, **{f"{field}__gte": amount})
    if not rows.update(**{field: F(field) - amount}):
        raise Conflict(f"not enough {field}")


class Customers(viewsets.ModelViewSet):
    queryset = Customer.objects.all()
    serializer_class = serializer_for(Customer)

    @action(["post"], detail=True)
    def deposit(self, request: Request, pk: str) -> Response:
        try:
            take(Customer, pk, "balance", -request.data["amount"])
        except OperationalError:
            if not settings.RETRY_DEPOSITS:
                raise
            connection.close()
            take(Customer, pk, "balance", -request.data["amount"])
        return Response({})

    @action(["get"], detail=True)
    def orders(self, request: Request, pk: str) -> Response:
        orders = Order.objects.filter(customer=pk).order_by("id")
        return Response(Orders.serializer_class(orders, many=True).data)


class Products(viewsets.ModelViewSet):
    queryset = Product.objects.all()
    serializer_class = serializer_for(Product)


class Orders(viewsets.ModelViewSet):
    queryset = Order.objects.all()
    serializer_class = serializer_for(Order)

    @transaction.atomic
    def perform_create(self, serializer: serializers.ModelSerializer) -> None:
        order = serializer.save()
        take(Product, order.product_id, "stock", order.quantity)

    def close(self, pk: str, status: str) -> Any:
        if not Order.objects.filter(pk=pk, status="open").update(status=status):
            raise Conflict("the order is closed")
        return self.get_object()

    @action(["post"], detail=True)
    @transaction.atomic
    def pay(self, request: Request, pk: str) -> Response:
        order = self.close(pk, "paid")
        take(Customer, order.customer_id, "balance", order.quantity * order.product.price)
        return Response({})

    @action(["post"], detail=True)
    @transaction.atomic
    def cancel(self, request: Request, pk: str) -> Response:
        order = self.close(pk, "canceled")
        take(Product, order.product_id, "stock", -order.quantity)
        return Response({})


router = routers.SimpleRouter(trailing_slash=False)
for views in Customers, Products, Orders:
    router.register(views.__name__.lower(), views)
urlpatterns = router.urls
