# Nexmark q5: the auctions with the most bids in the last ten seconds, every two seconds.
version: 1
job: nexmark-q5
checkpoint: {store: "file://${WEIR_DATA:/var/lib/weir}/checkpoints"}
state: {dir: "${WEIR_DATA:/var/lib/weir}/state"}

sources:
  bids:
    topic: nexmark-bids
    format: json
    fields: {auction: int, date_time: int}
    time: {from: date_time, disorder: 4s, idle: never}
    on_late: drop

operators:
  counts: {from: bids, key: auction, window: {size: 10s, every: 2s}, aggregate: {bids: count()}}
  ranked: {from: counts, key: window_end, window: {size: 2s}, top: {n: 20, by: [bids desc]}}
  hottest: {from: ranked, flat_map: "filter(top, .bids == top[0].bids)"}

sinks:
  results: {from: hottest, topic: nexmark-results}
