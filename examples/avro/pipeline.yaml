# Reads orders in Avro, and writes the large ones with a schema that Weir derives.
#
#   weir dev examples/avro/pipeline.yaml --input orders=examples/avro/orders.jsonl
#   weir dev examples/avro/pipeline.yaml --show-schema large
#   weir test examples/avro
version: 1
job: avro

schema_registry:
  url: ${SCHEMA_REGISTRY:http://localhost:8081}

checkpoint:
  store: file://${WEIR_DATA:/var/lib/weir}/checkpoints

state:
  dir: ${WEIR_DATA:/var/lib/weir}/state

sources:
  orders:
    topic: orders
    format: avro
    schema: {file: order.avsc}
    on_error: dead_letter
    dead_letter: orders-dead

operators:
  over_100: {from: orders, filter: total > 100}

sinks:
  large:
    from: over_100
    topic: large-orders
    format: avro
    key: id
    key_format: avro
    timestamp: placed
    headers: {currency: currency}
