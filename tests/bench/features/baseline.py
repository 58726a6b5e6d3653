"""The baselines in Python. Each prints the CPU seconds of its work, without its imports.

baseline.py duckdb SQL
baseline.py produce BROKER TOPIC FILE
baseline.py filter BROKER TOPIC SOURCE_TOPIC COUNT
"""

import json
import sys
import time
from functools import partial


def duckdb_work(sql):
    import duckdb

    db = duckdb.connect(config={"autoinstall_known_extensions": False, "threads": 1})
    db.sql("SET TimeZone = 'UTC'; SET enable_progress_bar = false")
    return lambda: db.execute(sql).fetchall()


def sender(broker, topic):
    from confluent_kafka import Producer

    producer = Producer({
        "bootstrap.servers": broker, "enable.idempotence": True, "compression.type": "lz4", "linger.ms": 200,
        "queue.buffering.max.messages": 0,
    })

    def send(values):
        for value in values:
            producer.produce(topic, value)
        producer.flush()

    return send


def produce_work(broker, topic, path):
    return partial(sender(broker, topic), open(path, "rb"))


def filter_work(broker, topic, source, count):
    from confluent_kafka import Consumer, TopicPartition

    consumer = Consumer({"bootstrap.servers": broker, "group.id": topic, "enable.auto.commit": False})

    def results(unread):
        consumer.assign([TopicPartition(source, 0, 0)])
        while unread > 0:
            messages = consumer.consume(min(unread, 5000), timeout=1)
            unread -= len(messages)
            for message in messages:
                order = json.loads(message.value())
                if order["total"] > 0:
                    yield json.dumps({name: order[name] for name in ("id", "status", "total")})

    return partial(sender(broker, topic), results(int(count)))


work = {"duckdb": duckdb_work, "produce": produce_work, "filter": filter_work}[sys.argv[1]](*sys.argv[2:])
began = time.process_time()
work()
print(time.process_time() - began)
