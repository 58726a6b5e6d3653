version: 1
job: schemas
checkpoint: {store: "file:///unused"}
schema_registry: {url: "${NO_SUCH_REGISTRY}", username: weir, password_file: /no/such/file}
sources:
  clicks:
    topic: times
    format: avro
    key_format: avro
    schema: {version: 3}
    key_schema: {file: id.avsc, framing: header}
    time: {from: at, disorder: 0s}
    on_late: drop
    on_error: dead_letter
    dead_letter: dead
  carts: {topic: carts, format: protobuf, key_format: int64, schema: {file: cart.proto, type_field: type}}
  mixed:
    topic: mixed
    format: avro
    key_format: json
    schema: {strategy: record, record: [shop.Click, shop.Id], type_field: type}
  union: {topic: union, format: avro, schema: {file: union.avsc, type_field: type}}
  users: {topic: users, format: avro, envelope: debezium, key_schema: {file: id.avsc}, time: {from: since, disorder: 0s}}
  rows: {topic: rows, format: json, envelope: debezium}
  notes: {topic: notes, format: json_schema, schema: {file: note.json}, on_error: dead_letter, dead_letter: dead}
operators:
  per_minute: {from: clicks, key: page, window: {size: 1m}, aggregate: {n: count()}}
  inverse: {from: clicks, map: {weight: 1 / weight}}
sinks:
  minutes: {from: per_minute, topic: minutes, format: protobuf, key_format: protobuf}
  weights: {from: inverse, topic: weights, format: json_schema, key_format: json, schema: {framing: header}}
  carts_out: {from: carts, topic: carts-out, key_format: int64, partitioner: crc32, headers: {kind: type}}
  mixed_out: {from: mixed, topic: mixed-out}
  union_out: {from: union, topic: union-out}
  users_out: {from: users, topic: users-out, format: avro, key_format: avro, schema: {framing: none}}
  rows_out: {from: rows, topic: rows-out}
  ids: {from: notes, topic: ids, format: avro, key_format: int64, schema: {version: latest}}
