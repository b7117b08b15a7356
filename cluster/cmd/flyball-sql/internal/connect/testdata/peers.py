"""Reads the rows that TestTypes has written, and writes them again, with pyarrow and Confluent's client."""
import sys
from datetime import date, datetime, timedelta, timezone
from decimal import Decimal
from uuid import UUID

FIRST = dict(
    id=1, b=True, small=-32768, big=2**63 - 1, r=0.5, d=0.1, price=Decimal("-12345678901234567890.1230"),
    n="0.100000000000000000000000000000000000000010", s=' Zürich, "a"\r\n\\ 😀', bytes=b"\x00\xff",
    u=UUID("0b9c6d1e-6f5a-4c0e-9d55-3a1f2b7c8e90"), day=date(1969, 12, 31),
    clock=datetime(2026, 3, 8, 2, 30, 0, 123456), at=datetime(2026, 11, 1, 4, 0, 0, 500000, timezone.utc),
    span="1 mon -2 days +00:00:03.5", doc='{"a": [1.50, null, "\\n"]}', tags=["a,b", None, "NULL", ""],
    prices=[Decimal("1.50"), None])
NULLS = dict.fromkeys(FIRST)
ROWS = [FIRST, NULLS | dict(id=2),
        NULLS | dict(id=3, b=False, price=Decimal(0), s="", bytes=b"", clock=datetime(1, 1, 1), doc='"x"', tags=[])]


def parquet(directory):
    import pyarrow as pa
    import pyarrow.parquet as pq

    table = pq.read_table(directory + "/parquet").sort_by("id").slice(0, len(ROWS))
    assert table.to_pylist() == ROWS, table.to_pylist()
    pq.write_table(table.rename_columns([name.upper() for name in FIRST]), directory + "/arrow.parquet")

    doc = pa.struct([("list", pa.list_(pa.list_(pa.decimal128(5, 2)))), ("m", pa.map_(pa.string(), pa.int8()))])
    pq.write_table(pa.table(dict(
        doc=pa.array([dict(list=[[Decimal("1.5"), None], []], m=[("k", 1)])], doc), local=[datetime(2026, 1, 1)],
        huge=pa.array([2**64 - 1], pa.uint64()), whole=[3.0], span=[timedelta(seconds=90)],
    )), directory + "/nested.parquet")


def avro(brokers, url, ours, theirs):
    from confluent_kafka import Consumer, Producer, TopicPartition
    from confluent_kafka.schema_registry import SchemaRegistryClient
    from confluent_kafka.schema_registry.avro import AvroDeserializer, AvroSerializer
    from confluent_kafka.serialization import SerializationContext

    registry, by_topic = SchemaRegistryClient({"url": url}), {"subject.name.strategy.type": "TOPIC"}
    consumer = Consumer({"bootstrap.servers": brokers, "group.id": ours, "enable.auto.commit": False})
    consumer.assign([TopicPartition(ours, 0, 0)])
    decode = AvroDeserializer(registry, conf=by_topic)
    rows = [decode(m.value(), SerializationContext(ours, "value")) for m in consumer.consume(len(ROWS), 120)]
    assert rows == ROWS, rows

    encode = AvroSerializer(registry, registry.get_latest_version(ours + "-value").schema, conf=by_topic)
    producer = Producer({"bootstrap.servers": brokers})
    for row in ROWS:
        producer.produce(theirs, encode(row, SerializationContext(theirs, "value")))
    assert producer.flush(120) == 0


ORDER = """
    name: "order.proto" syntax: "proto3"
    dependency: ["google/protobuf/timestamp.proto", "google/protobuf/duration.proto", "google/protobuf/wrappers.proto",
                 "google/type/money.proto"]
    enum_type { name: "State" value { name: "NEW" number: 0 } value { name: "PAID" number: 1 } }
    message_type { name: "Key" field { name: "order_id" number: 1 type: TYPE_INT64 } }
    message_type {
        name: "Order"
        field { name: "order_id" number: 1 type: TYPE_INT64 }
        field { name: "big" number: 2 type: TYPE_UINT64 }
        field { name: "ratio" number: 3 type: TYPE_DOUBLE }
        field { name: "raw" number: 4 type: TYPE_BYTES }
        field { name: "parts" number: 5 type: TYPE_BYTES label: LABEL_REPEATED }
        field { name: "at" number: 6 type: TYPE_MESSAGE type_name: ".google.protobuf.Timestamp" }
        field { name: "span" number: 7 type: TYPE_MESSAGE type_name: ".google.protobuf.Duration" }
        field { name: "state" number: 8 type: TYPE_ENUM type_name: ".State" }
        field { name: "note" number: 9 type: TYPE_MESSAGE type_name: ".google.protobuf.StringValue" }
        field { name: "total" number: 10 type: TYPE_MESSAGE type_name: ".google.type.Money" }
    }"""


def protobuf(brokers, url, topic):
    from confluent_kafka import Producer
    from confluent_kafka.schema_registry import SchemaRegistryClient
    from confluent_kafka.schema_registry.protobuf import ProtobufSerializer
    from confluent_kafka.serialization import SerializationContext
    from google.protobuf import descriptor_pb2, descriptor_pool, message_factory, text_format

    file = descriptor_pool.Default().Add(text_format.Parse(ORDER, descriptor_pb2.FileDescriptorProto()))
    registry, producer = SchemaRegistryClient({"url": url}), Producer({"bootstrap.servers": brokers})

    def encode(part, name, **fields):
        kind = message_factory.GetMessageClass(file.message_types_by_name[name])
        serializer = ProtobufSerializer(kind, registry, {"subject.name.strategy.type": "TOPIC"})
        return serializer(kind(**fields), SerializationContext(topic, part))

    full = dict(big=2**64 - 1, ratio=float("-inf"), raw=b"\x00\xff", parts=[b"a"], state="PAID",
                at=dict(seconds=86400, nanos=500_000_000), span=dict(seconds=-90, nanos=-500_000_000),
                note=dict(value="Zürich"), total=dict(currency_code="SEK", units=12))
    for n, fields in enumerate([{}, full, {}]):
        producer.produce(topic, encode("value", "Order", order_id=n, **fields), encode("key", "Key", order_id=n))
    producer.produce(topic, None, encode("key", "Key", order_id=2))
    assert producer.flush(120) == 0


globals()[sys.argv[1]](*sys.argv[2:])
