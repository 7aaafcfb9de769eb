"""Does the same as Client.java, with kafka-python."""

import sys

import six.moves

# The copy of six in kafka-python 1.4 can't import its modules since Python 3.12.
sys.modules["kafka.vendor.six.moves"] = six.moves

from kafka import KafkaConsumer, KafkaProducer, TopicPartition  # noqa: E402
from kafka.structs import OffsetAndMetadata  # noqa: E402

servers, topic, name, group = sys.argv[1:]

producer = KafkaProducer(bootstrap_servers=servers, client_id=name, retries=0)
for partition in range(3):
    producer.send(topic, name.encode(), partition=partition).get(timeout=8)
print("produced=true")

consumer = KafkaConsumer(
    topic,
    bootstrap_servers=servers,
    client_id=name,
    group_id=group,
    auto_offset_reset="earliest",
    enable_auto_commit=False,
    consumer_timeout_ms=8000,
)
record = next(consumer)
print("consumed=true")

partition = TopicPartition(record.topic, record.partition)
consumer.commit({partition: OffsetAndMetadata(record.offset + 1, "")})
print("committed=" + str(consumer.committed(partition) == record.offset + 1).lower())
print("done", flush=True)
while True:
    consumer.poll(200)
