# Nexmark q1: bids with their prices in euros.
version: 1
job: nexmark-q1
checkpoint: {store: "file://${WEIR_DATA:/var/lib/weir}/checkpoints"}
state: {dir: "${WEIR_DATA:/var/lib/weir}/state"}

sources:
  bids:
    topic: nexmark-bids
    format: json
    fields: {auction: int, bidder: int, price: decimal, date_time: int, extra: string}

operators:
  converted:
    from: bids
    map: {auction: auction, bidder: bidder, price: price * 0.908, date_time: date_time, extra: extra}

sinks:
  results: {from: converted, topic: nexmark-results}
