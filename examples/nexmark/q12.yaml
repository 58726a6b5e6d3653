# Nexmark q12: each bidder's bids per ten seconds. The original uses processing time; this uses the
# Kafka timestamp, so that a replay gives the same windows.
version: 1
job: nexmark-q12
checkpoint: {store: "file://${WEIR_DATA:/var/lib/weir}/checkpoints"}
state: {dir: "${WEIR_DATA:/var/lib/weir}/state"}

sources:
  bids:
    topic: nexmark-bids
    format: json
    fields: {bidder: int}
    time: {disorder: 4s, idle: never}
    on_late: drop

operators:
  counts: {from: bids, key: bidder, window: {size: 10s}, aggregate: {bids: count()}}
  named: {from: counts, map: {bidder: bidder, bids: bids, window_start: window_start, window_end: window_end}}

sinks:
  results: {from: named, topic: nexmark-results}
