"""A g-set client for Kafka: the set is a topic with one partition."""

import sys
from kafka import KafkaConsumer, KafkaProducer, TopicPartition
from glomers_client import serve

SERVERS, SET = sys.argv[1].split(","), TopicPartition("set", 0)


class Client:
    def __init__(self):
        self.producer = KafkaProducer(bootstrap_servers=SERVERS, acks="all",
                                      enable_idempotence=False, retries=0, request_timeout_ms=1500, max_block_ms=1500)
        self.consumer = None

    def close(self):
        self.producer.close(0)
        if self.consumer:
            self.consumer.close()

    def add(self, op):
        self.producer.send("set", str(op["element"]).encode()).get(2)

    def read(self, op):
        self.consumer = self.consumer or KafkaConsumer(bootstrap_servers=SERVERS, fetch_max_wait_ms=50, request_timeout_ms=1500)
        self.consumer.assign([SET])
        self.consumer.seek(SET, 0)
        end, elements = self.consumer.end_offsets([SET])[SET], set()
        while self.consumer.position(SET) < end:
            elements |= {int(record.value) for record in self.consumer.poll(1000)[SET]}
        return {"value": sorted(elements)}


serve(Client)
