from django.test import SimpleTestCase


class BankTest(SimpleTestCase):
    def test_get(self):
        self.assertEqual(self.client.post("/first").status_code, 200)

    def test_pay(self):
        with self.subTest("a part"):
            self.assertEqual(self.client.post("/second").status_code, 200)

    def test_pay_twice(self):
        pass
