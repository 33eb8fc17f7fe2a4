import asyncio
from unittest import TestCase

from driver import send
from ledger import Account, register


class LedgerTest(TestCase):
    def test_a_transfer(self):
        send("SET fixture 1")
        assert Account().transfer()

    def test_register(self):
        asyncio.run(register())
