# One use of each verb, each format, and each key of a source or a sink. TestSQLReachesAllOfYAML adds
# a script. It makes the stream rows and the table totals, each with the column n, and it reads every
# source and operator that nothing here reads.
version: 1
job: reach
schema_registry: {url: "http://127.0.0.1:1"}
sources:
  raw: {topic: raw, format: raw}
  string: {topic: string, format: string}
  int64: {topic: int64, format: int64}
  csv: {topic: csv, format: csv, fields: {n: int}, csv: {separator: ";"}, null_unless: {n: INT}}
  avro: {topic: avro, format: avro, schema: {file: row.avsc}, key_format: avro, key_schema: {file: row.avsc}}
  protobuf: {topic: protobuf, format: protobuf, schema: {file: row.proto}}
  json_schema: {topic: json_schema, format: json_schema, schema: {file: row.json}}
  json: {topic_pattern: "json-.*", format: json, start: latest, on_error: dead_letter, dead_letter: dead, required: ROW<n INT>}
  timed: {topic: timed, format: json, time: {disorder: 1s}, on_late: dead_letter, late_topic: late}
  keyed: {topic: keyed, format: json, table: true, key_type: ROW<n INT>, metadata: {written: timestamp}}
  changes: {topic: changes, format: json, envelope: debezium, column_types: {due: date}, encoding: {time: adaptive}, primary_key: n, decimals: {price: 2}}
  file: {file: rows.csv, key: n, settle: 1s}
  filled: {fill: {rows: '{"n": 1}'}}
operators:
  of_raw: {from: raw, map: {n: len(value)}}
  of_string: {from: string, map: {n: len(value)}}
  of_int64: {from: int64, map: {n: value}}
  filter: {from: rows, filter: n > 0}
  set: {from: rows, set: {m: n}}
  flat_map: {from: rows, flat_map: "[{n: n}]"}
  route: {from: rows, route: {large: n > 9}}
  large: {from: route.large, map: n}
  text: {from: rows, map: string(n)}
  kept: {from: totals, filter: n > 0}
  merge: {from: [totals, kept], merge: [a, b]}
  aggregate: {from: rows, key: n, aggregate: {c: count()}, window: {size: 1m}}
  deduplicate: {from: rows, key: n, deduplicate: {within: 1h}}
  match: {from: rows, key: n, match: {pattern: A, within: 1m, define: {A: n > 0}, select: {m: last(A.n)}}}
  join: {from: rows, key: n, join: {with: file, select: {n: left.n}}}
  lookup: {from: rows, lookup: {postgres: {url: "postgres://127.0.0.1:1/db", table: shops}, columns: {id: int}, by: {id: n}, keep: {n: n}}}
  top: {from: rows, key: n, top: {n: 1, by: n}}
  last_row: {from: totals, key: n, last_row: true}
  map_once: {from: totals, map_once: {n: n}}
  to_changelog: {from: totals, to_changelog: {n: n}, op_codes: {field: op, insert: '"i"'}}
  from_changelog: {from: to_changelog, from_changelog: {op: op, add: [i]}}
  over: {from: rows, key: n, over: {select: {c: count()}}}
  sessions: {from: rows, key: n, sessions: {gap: 1m}}
  window_rows: {from: totals, key: n, window_rows: {time: n}, window: {size: 1m}}
  retime: {from: rows, retime: {from: n, earlier: 1m}}
  delay: {from: rows, key: n, delay: {until: n}}
  process: {from: rows, key: n, process: own}
  call: {from: rows, key: n, call: {url: "http://127.0.0.1:1/f"}}
  apply: {from: totals, apply: {function: own, args: "{n: n}", into: m}}
  wide: {from: rows, map: {n: n, m: n}}
sinks:
  raw: {from: text, topic: to-raw, format: raw}
  string: {from: text, topic: to-string, format: string}
  int64: {from: large, topic: to-int64, format: int64}
  csv: {from: rows, topic: to-csv, format: csv, csv: {separator: ";"}}
  avro: {from: totals, topic: to-avro, format: avro, schema: {file: row.avsc}, key_format: avro, key_schema: {file: row.avsc}, ignore_encryption: true}
  protobuf: {from: rows, topic: to-protobuf, format: protobuf, schema: {file: row.proto}, excess_digits: cut}
  json_schema: {from: rows, topic: to-json_schema, format: json_schema, schema: {file: row.json}}
  json: {from: wide, topic: to-json, format: json, key: n, omit: m, omit_key: true, timestamp: n, partitioner: crc32}
  checked: {from: wide, topic: to-checked, format: json, key: "{n: n}", not_null: m, key_not_null: n}
  headers: {from: rows, topic: to-headers, headers: {a: n}, headers_from: "{b: n}"}
  binary: {from: rows, topic: to-binary, headers_from: "{b: string(n)}", headers_from_base64: true}
  net: {from: totals, topic: to-net, emit: on_checkpoint, keep_positions: 1h, view: {aliases: netted}}
  routed: {from: rows, topic_from: '"n-" + string(n)', topics: n-1, topic_pattern: "n-.*"}
