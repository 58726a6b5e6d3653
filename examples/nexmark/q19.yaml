# Nexmark q19: the ten highest bids of each auction, as one list.
version: 1
job: nexmark-q19
checkpoint: {store: "file://${WEIR_DATA:/var/lib/weir}/checkpoints"}
state: {dir: "${WEIR_DATA:/var/lib/weir}/state"}

sources:
  bids:
    topic: nexmark-bids
    format: json
    fields: {auction: int, bidder: int, price: int, channel: string, url: string, date_time: int, extra: string}

operators:
  ranked: {from: bids, key: auction, top: {n: 10, by: [price desc]}}

sinks:
  results: {from: ranked, topic: nexmark-results}
