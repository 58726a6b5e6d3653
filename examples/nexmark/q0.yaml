# Nexmark q0: five fields of every bid.
version: 1
job: nexmark-q0
checkpoint: {store: "file://${WEIR_DATA:/var/lib/weir}/checkpoints"}
state: {dir: "${WEIR_DATA:/var/lib/weir}/state"}

sources:
  bids:
    topic: nexmark-bids
    format: json
    fields: {auction: int, bidder: int, price: int, date_time: int, extra: string}

operators:
  projected:
    from: bids
    map: {auction: auction, bidder: bidder, price: price, date_time: date_time, extra: extra}

sinks:
  results: {from: projected, topic: nexmark-results}
