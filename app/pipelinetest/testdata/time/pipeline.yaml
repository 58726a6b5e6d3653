version: 1
job: test
checkpoint: {store: "file:///unused"}
sources:
  fields: {topic: fields, format: json, time: {from: at, disorder: 5s}, on_error: dead_letter, dead_letter: rejected}
  stamps: {topic: stamps, format: json, time: {disorder: 0s, follow: clock}, on_error: dead_letter, dead_letter: rejected}
  untimed: {topic: untimed, format: json}
operators:
  unique_fields: {from: fields, key: key, deduplicate: {within: 1m}}
  unique_stamps: {from: stamps, key: key, deduplicate: {within: 1m}}
  recent: {from: untimed, key: key, aggregate: {n: count()}, ttl: 1h, ttl_time: processing}
sinks:
  by_field: {from: unique_fields, topic: by-field}
  by_stamp: {from: unique_stamps, topic: by-stamp}
  counts: {from: recent, topic: counts}
