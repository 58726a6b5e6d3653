# Nexmark q11: the number of bids in each session of a bidder.
version: 1
job: nexmark-q11
checkpoint: {store: "file://${WEIR_DATA:/var/lib/weir}/checkpoints"}
state: {dir: "${WEIR_DATA:/var/lib/weir}/state"}
optimizer: {prune_state: true}

sources:
  bids:
    topic: nexmark-bids
    format: json
    fields: {bidder: int, date_time: int}
    time: {from: date_time, disorder: 4s, idle: never}
    on_late: drop

operators:
  counts: {from: bids, key: bidder, window: {gap: 10s}, aggregate: {bids: count()}}
  named: {from: counts, map: {bidder: bidder, bids: bids, window_start: window_start, window_end: window_end}}

sinks:
  results: {from: named, topic: nexmark-results}
