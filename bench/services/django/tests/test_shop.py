"""Fifteen independent cases: each creates the customer and the product that it needs."""

import uuid
from typing import Any

import pytest
import requests

URL = "http://api:8000"


def call(method: str, path: str, status: int, **body: object) -> Any:
    response = requests.request(method, URL + path, json=body or None, timeout=5)
    assert response.status_code == status
    return response.json() if response.content else None


def get(path: str) -> Any:
    return call("GET", path, 200)


def create(path: str, **fields: object) -> int:
    return int(call("POST", path, 201, **fields)["id"])


def place(customer: int, product: int, quantity: int) -> int:
    return create("/orders", customer=customer, product=product, quantity=quantity)


@pytest.fixture
def customer() -> int:
    return create("/customers", email=f"{uuid.uuid4().hex}@example.com", balance=100)


@pytest.fixture
def product() -> int:
    return create("/products", name="lamp", price=30, stock=5)


def test_sign_up(customer: int) -> None:
    assert get(f"/customers/{customer}")["balance"] == 100


def test_duplicate_email(customer: int) -> None:
    call("POST", "/customers", 400, email=get(f"/customers/{customer}")["email"])


def test_unknown_customer() -> None:
    call("GET", "/customers/999999", 404)


def test_new_product(product: int) -> None:
    assert get(f"/products/{product}")["stock"] == 5


def test_change_price(product: int) -> None:
    call("PATCH", f"/products/{product}", 200, price=40)
    assert get(f"/products/{product}")["price"] == 40


def test_remove_product(product: int) -> None:
    call("DELETE", f"/products/{product}", 204)
    call("GET", f"/products/{product}", 404)


def test_order_reserves(customer: int, product: int) -> None:
    place(customer, product, 2)
    assert get(f"/products/{product}")["stock"] == 3


def test_deposit(customer: int) -> None:
    call("POST", f"/customers/{customer}/deposit", 200, amount=10)
    assert get(f"/customers/{customer}")["balance"] == 110


def test_sold_out(customer: int, product: int) -> None:
    call("POST", "/orders", 409, customer=customer, product=product, quantity=6)
    assert get(f"/customers/{customer}/orders") == []


def test_history(customer: int, product: int) -> None:
    orders = [place(customer, product, 1) for _ in range(3)]
    assert [it["id"] for it in get(f"/customers/{customer}/orders")] == orders


def test_payment(customer: int, product: int) -> None:
    call("POST", f"/orders/{place(customer, product, 2)}/pay", 200)
    assert get(f"/customers/{customer}")["balance"] == 40


def test_pay_twice(customer: int, product: int) -> None:
    order = place(customer, product, 1)
    call("POST", f"/orders/{order}/pay", 200)
    call("POST", f"/orders/{order}/pay", 409)
    assert get(f"/customers/{customer}")["balance"] == 70


def test_too_expensive(customer: int, product: int) -> None:
    order = place(customer, product, 4)
    call("POST", f"/orders/{order}/pay", 409)
    assert get(f"/orders/{order}")["status"] == "open"


def test_cancel_restocks(customer: int, product: int) -> None:
    call("POST", f"/orders/{place(customer, product, 2)}/cancel", 200)
    assert get(f"/products/{product}")["stock"] == 5


def test_cancel_paid(customer: int, product: int) -> None:
    order = place(customer, product, 1)
    call("POST", f"/orders/{order}/pay", 200)
    call("POST", f"/orders/{order}/cancel", 409)
    assert get(f"/products/{product}")["stock"] == 4
