# Bills API calls per account and minute. A call that is reported twice counts once.
#
#   weir dev examples/metering/pipeline.yaml --input calls=examples/metering/calls.jsonl
#   weir test examples/metering
version: 1
job: metering

checkpoint:
  store: file://${WEIR_DATA:/var/lib/weir}/checkpoints

state:
  dir: ${WEIR_DATA:/var/lib/weir}/state

sources:
  calls:
    topic: api-calls
    format: json
    fields: {id: string, account: string, at: string, price: decimal}
    time: {from: at, disorder: 10s}
    on_late: dead_letter
    late_topic: api-calls-late

operators:
  unique:
    from: calls
    key: id
    deduplicate: {within: 24h}

  per_minute:
    from: unique
    key: account
    window: {size: 1m}
    aggregate: {calls: count(), amount: sum(price)}

sinks:
  usage: {from: per_minute, topic: usage-per-minute}
