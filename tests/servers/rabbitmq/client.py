"""A queue client for RabbitMQ. With --classic, the queue is not replicated, and its messages are transient."""

import sys
import pika
from glomers_client import serve


class Client:
    def __init__(self):
        self.connection = pika.BlockingConnection(pika.ConnectionParameters(sys.argv[1], socket_timeout=2, heartbeat=0))
        self.channel = self.connection.channel()
        kind = "classic" if "--classic" in sys.argv else "quorum"
        self.channel.queue_declare("q", durable=True, arguments={"x-queue-type": kind})
        self.channel.confirm_delivery()

    def close(self):
        self.connection.close()

    def enqueue(self, op):
        self.channel.basic_publish("", "q", str(op["value"]), mandatory=True)

    def dequeue(self, op):
        method, _, body = self.channel.basic_get("q")
        if method:
            self.channel.basic_ack(method.delivery_tag)
            # RabbitMQ delivers at least once, so an earlier dequeue may have returned this message.
            if method.redelivered:
                raise RuntimeError("the message was redelivered")
            return {"value": int(body)}


serve(Client)
