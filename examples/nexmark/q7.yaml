# Nexmark q7: the highest bids of every ten seconds.
version: 1
job: nexmark-q7
checkpoint: {store: "file://${WEIR_DATA:/var/lib/weir}/checkpoints"}
state: {dir: "${WEIR_DATA:/var/lib/weir}/state"}

sources:
  bids:
    topic: nexmark-bids
    format: json
    fields: {auction: int, bidder: int, price: int, date_time: int, extra: string}
    time: {from: date_time, disorder: 4s, idle: never}
    on_late: drop

operators:
  ranked: {from: bids, key: '"all"', window: {size: 10s}, top: {n: 20, by: [price desc]}}
  highest: {from: ranked, flat_map: "filter(top, .price == top[0].price)"}

sinks:
  results: {from: highest, topic: nexmark-results}
